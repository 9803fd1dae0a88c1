//go:build !race && !cheaphash

package auth

import (
	"testing"

	"golang.org/x/crypto/bcrypt"
)

// A release must not have the cheap hashes of tests, and the decoy must take as long as a real hash.
func TestHashCost(t *testing.T) {
	cost, err := bcrypt.Cost([]byte(decoy))
	if err != nil || cost != hashCost || cost < bcrypt.DefaultCost {
		t.Errorf("the decoy has the cost %d (%v), and new hashes %d; want one cost of at least %d", cost, err, hashCost, bcrypt.DefaultCost)
	}
}
