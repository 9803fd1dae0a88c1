// Package examples has the tests that run the examples in its folders as their READMEs say.
package examples
