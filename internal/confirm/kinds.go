package confirm

// Kind is a class of objections. Scripts name it in their acceptances, so a released kind keeps its name and its meaning.
type Kind string

// Objections to changes of configurations.
const (
	// Hotfix: the change would undo what somebody else has changed since its base.
	Hotfix Kind = "hotfix"
)

// Objections to changes of accounts and namespaces.
const ()

// Objections to changes of instances, sites, settings and whole servers.
const ()

// Objections about rollouts.
const ()

// Objections about sealed values.
const ()

// Kinds returns all kinds, in the order of their constants.
func Kinds() []Kind {
	return []Kind{
		// configurations
		Hotfix,

		// accounts and namespaces

		// instances, sites, settings and whole servers

		// rollouts

		// sealed values
	}
}
