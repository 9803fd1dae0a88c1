package catalog

// Name returns the user, or else the address, followed by the name that the client stated.
func (a Author) Name() string {
	name := a.User
	if name == "" && a.From.IsValid() {
		name = a.From.String()
	}
	switch {
	case name == "" && a.Stated == "":
		return "-"
	case name == "":
		return a.Stated
	case a.Stated != "" && a.Stated != a.User:
		return name + " as " + a.Stated
	}
	return name
}
