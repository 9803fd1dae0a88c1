package opsv1

// CommandApp is the application name and the User-Agent of the commands.
const CommandApp = "rollcall-cli"

// RenderAppPrefix begins the application name of `rollcall render`. The path of its file follows.
const RenderAppPrefix = "render:"

// MirrorApp is the application name with which `rollcall mirror` subscribes and registers. The mirror
// subscribes to every service and calls none.
const MirrorApp = "rollcall-mirror"

// ImportSource is the source of the configurations that `rollcall import` or `rollcall mirror` has
// written. Any other source is a folder.
const ImportSource = "rollcall-import"
