package auth

import (
	"crypto/rand"
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/crypto/bcrypt"
	"golang.org/x/text/secure/precis"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

const (
	maxUserName = 256 // bytes
	// maxHashCost limits the time of a login with an imported hash to about a second.
	maxHashCost = 14
	// maxPassword is the limit of bcrypt.
	maxPassword = 72 // bytes
	// goodPassword is the minimum length of a password that is not weak.
	goodPassword = 12 // characters
)

// UserName returns the stored form of a user name. Different Unicode encodings of a name have the
// same form. Names with spaces or control characters are invalid.
func UserName(text string) (string, error) { return checkName("username", text) }

// checkName is [UserName] for any parameter with such a name.
func checkName(field, text string) (string, error) {
	if len(text) > maxUserName {
		return "", invalid(field, text[:32]+"…", phrase.New("longer-than", "it is longer than %{limit}d bytes", "最多 {limit} 字节。", maxUserName))
	}
	name, err := precis.UsernameCasePreserved.String(text)
	if err != nil || name == "" || strings.HasPrefix(name, machineIdentity) {
		return "", invalid(field, text, phrase.New("name-characters", "use letters, digits and punctuation, without spaces",
			"只能使用字母、数字和标点，不能包含空格。"))
	}
	return name, nil
}

// trimPassword removes the white space at both ends, which is not a part of a password: files,
// shells and some APIs add or drop it.
func trimPassword(password string) string { return strings.TrimSpace(password) }

// matchesHash reports whether password has a bcrypt hash. Hashes from Nacos or from earlier versions
// may include white space at the ends.
func matchesHash(hash, password string) bool {
	matches := func(text string) bool { return bcrypt.CompareHashAndPassword([]byte(hash), []byte(text)) == nil }
	trimmed := trimPassword(password)
	return matches(trimmed) || trimmed != password && matches(password)
}

// HashPassword returns the bcrypt hash of a password. It takes about 50 ms of processor time, which
// makes guessing expensive.
func HashPassword(password string) (string, error) {
	password = trimPassword(password)
	switch {
	case password == "":
		return "", FieldRefusal(Invalid, "password", phrase.New("password-empty", "the password is empty", "密码不能为空。"))
	case len(password) > maxPassword:
		return "", FieldRefusal(Invalid, "password", phrase.New("password-too-long", "the password has %d bytes, and the limit is %{limit}d",
			"密码最多 {limit} 字节。", len(password), maxPassword))
	}
	hash, err := bcrypt.GenerateFromPassword([]byte(password), hashCost)
	if err != nil {
		return "", fmt.Errorf("hash password: %w", err)
	}
	return string(hash), nil
}

// CheckPasswordLength returns an error if a new password has fewer characters than minimum.
func CheckPasswordLength(password string, minimum int) error {
	if utf8.RuneCountInString(trimPassword(password)) >= minimum {
		return nil
	}
	why := phrase.New("password-too-short", "the password needs at least %{limit}d characters (login.min-password-length)",
		"密码至少需要 {limit} 个字符。", minimum)
	return FieldRefusal(Invalid, "password", why)
}

// hashNewPassword is [HashPassword] for a password that must have the minimum length.
func (a *Accounts) hashNewPassword(password string) (string, error) {
	if err := CheckPasswordLength(password, a.minPasswordLength); err != nil {
		return "", err
	}
	return HashPassword(password)
}

// randomPassword returns a password that has the minimum length.
func (a *Accounts) randomPassword() string {
	password := NewSecret()
	for len(password) < a.minPasswordLength {
		password += NewSecret()
	}
	return password[:min(len(password), maxPassword)]
}

// checkHash returns an error unless text is a bcrypt hash that logins can be checked against.
func checkHash(text string) error {
	const hashLength = 60
	cost, err := bcrypt.Cost([]byte(text))
	if err != nil || len(text) != hashLength || strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return &Error{Reason: Invalid, Field: "passwordHash", Text: "the hash of the password is not a bcrypt hash, such as $2a$10$…"}
	}
	if cost > maxHashCost {
		return &Error{Reason: Invalid, Field: "passwordHash", Text: fmt.Sprintf("the password hash has bcrypt cost %d, and the limit is %d", cost, maxHashCost)}
	}
	return nil
}

// HasPassword reports whether a user exists and password is correct. It takes about 50 ms of
// processor time.
func (d *Directory) HasPassword(name, password string) bool {
	name, err := UserName(name)
	user, ok := d.user(name)
	return err == nil && ok && matchesHash(user.Hash, password)
}

// WeakPassword returns the reason why a password is weak, or "" if it is not. Weak passwords are
// accepted with a warning.
func WeakPassword(user, password string) string {
	password = trimPassword(password)
	switch lower := strings.ToLower(password); {
	case strings.Contains(lower, "nacos"), strings.Contains(lower, "rollcall"):
		return "it contains an easily guessed name"
	case user != "" && strings.Contains(lower, strings.ToLower(user)):
		return "it contains the name of the user"
	case utf8.RuneCountInString(password) < goodPassword:
		return fmt.Sprintf("it has fewer than %d characters", goodPassword)
	case strings.Count(password, password[:1]) == len(password):
		return "it repeats one character"
	}
	return ""
}

// NewSecret returns a random text with 130 bits of entropy, for passwords, access keys and machine
// tokens.
func NewSecret() string { return rand.Text() }
