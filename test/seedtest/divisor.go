//go:build !race

package seedtest

const divisor = 1
