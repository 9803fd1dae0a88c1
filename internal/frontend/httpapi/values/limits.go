package values

import (
	"math"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// MaxApp limits the name of an application, in bytes. Nacos has no limit.
const MaxApp = 512

// CheckApp checks the parameter app of an instance.
func CheckApp(name string) error {
	if len(name) > MaxApp {
		return command.Refuse(command.InvalidArgument, "app", "", "Param 'app' is illegal, it has %d bytes and may have %d.", len(name), MaxApp)
	}
	return nil
}

// ProtectThreshold converts the parameter protectThreshold. It refuses NaN and infinite values, which JSON cannot
// represent. Like Nacos it accepts any other number.
func ProtectThreshold(value float64) (float32, error) {
	if math.IsNaN(value) || math.Abs(value) > math.MaxFloat32 {
		return 0, command.Refuse(command.InvalidArgument, "protectThreshold", "", "Param 'protectThreshold' is illegal, it must be a number.")
	}
	return float32(value), nil
}
