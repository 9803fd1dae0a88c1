// Package command has what the commands of all domains share: their cause, their time, the
// errors that refuse them, and the tables that name them in the log.
//
// It does no I/O and reads no clock, so pure cores may import it.
package command
