package opsv1

// This file is the source of openapi.json, together with the types of this package and their
// comments. To describe a new route, add a line to sections and run go generate ./api/opsv1.

// A call is one method of one path.
type call struct {
	id, route, summary string
	// params has keys of [parameters], separated by blanks; ! marks a required one. Those that
	// the route names in braces are in the path, and those after "form:" in the body.
	params string
	// answer is the name of a type, or a media type. Alternatives are separated by blanks.
	answer string
	// body is like answer, for a request body that is no form.
	body string
	// public calls need no login.
	public bool
}

// redirect is the answer of calls for browsers.
const redirect = "redirect"

// Parameters that many calls share.
const (
	oneService  = "service! group namespace "
	anyService  = "service group.filter namespace.filter "
	page        = "offset limit "
	eventFilter = anyService + "cluster.filter ip port client actor kind "
	timeRange   = "since until order.time limit cursor local"
	settings    = "protectThreshold selector disabled metadata"
	configKey   = "dataId! group namespace "
	change      = "message source dryRun diff ifPlan accept "
	publish     = configKey + change + "ifVersion type app description.config tags dataKey force "
	configList  = "namespace.all group.pattern dataId.pattern search text app.filter source.filter type.filter tag.filter gray.filter hideFrameworks "
)

var sections = []struct {
	tag   string
	calls []call
}{
	{"Services", []call{
		{id: "listServices", route: "GET /services", summary: "List services with their counts", params: "namespace.all group.filter search problems order.services reverse local " + page, answer: "Services"},
		{id: "getService", route: "GET /service", summary: "Show the settings of a service", params: oneService, answer: "ServiceSettings"},
		{id: "createService", route: "POST /service", summary: "Create a service", params: oneService + settings, answer: "ServiceSettings"},
		{id: "updateService", route: "PATCH /service", summary: "Change the settings of a service", params: oneService + settings, answer: "ServiceSettings"},
		{id: "deleteService", route: "DELETE /service", summary: "Delete a service without instances", params: oneService, answer: "Service"},
		{id: "updateCluster", route: "PATCH /cluster", summary: "Set how the persistent instances of a cluster are probed", params: oneService + "cluster! probe port.probe path headers status metadata", answer: "ServiceSettings"},
	}},
	{"Instances", []call{
		{id: "listInstances", route: "GET /instances", summary: "List the instances of a service with owners, heartbeats and overrides", params: oneService + "cluster.filter search.instances problems order.instances reverse local " + page, answer: "Instances"},
		{
			id: "getDeleted", route: "GET /deleted", summary: "Tell whether a namespace, a service, a persistent instance or a configuration was deleted",
			params: "namespace group service instance dataId", answer: "Deleted",
		},
		{id: "countInstances", route: "GET /instances/counts", summary: "Count the instances of a service by a key of their metadata", params: oneService + "key", answer: "InstanceCounts"},
		{
			id: "findAddresses", route: "GET /addresses", summary: "Find instances of all services by their address",
			params: "search.address! namespace.all states " + page, answer: "Addresses",
		},
		{
			id: "updateInstances", route: "PATCH /instances", summary: "Override values of instances, all or none",
			params: oneService + "instance! weight ifWeight enabled metadata healthy", answer: "InstancesChanged",
		},
		{id: "deregisterInstances", route: "DELETE /instances", summary: "Deregister instances, and name those that connected clients keep", params: oneService + "instance!", answer: "Deregistered"},
		{
			id: "drainInstances", route: "POST /instances/drain", summary: "Leave instances out of look-ups, and keep their weights",
			params: oneService + "instance! for.drain wait.drain dryRun accept confirm.drain", answer: "InstancesDrained",
		},
		{id: "undrainInstances", route: "POST /instances/undrain", summary: "End the drain of instances", params: oneService + "instance!", answer: "InstancesDrained"},
		{id: "listMaintenance", route: "GET /maintenance", summary: "List all that is out of traffic: maintenance, drains, and instances that are disabled or have the weight 0", params: "namespace.all", answer: "MaintenanceList"},
		{id: "getRestart", route: "GET /restart", summary: "Show the signs of life of a machine or a process that is being restarted", params: "address.whole! namespace.address restart.id ended.restart", answer: "Restart"},
		{
			id: "keepRestartAlive", route: "POST /restart/keep-alive",
			summary: "Report that a restart is still running. After 3 s without this call, another restart may take over its drain",
			params:  "restart.id! last.restart address.whole namespace.address", answer: "Done",
		},
		{id: "deleteOverride", route: "DELETE /override", summary: "Return an instance to the values of its client", params: oneService + "ip! port! cluster", answer: "OverrideEnded"},
		{id: "explain", route: "GET /explain", summary: "Explain why a query does or does not return an instance", params: oneService + "ip port cluster.filter clusters healthyOnly api limit local", answer: "Explanation"},
	}},
	{"Applications", []call{
		{
			id: "listApplications", route: "GET /applications",
			summary: "List applications with their sizes, those with problems first",
			params:  "namespace.all group.filter search.applications machine problems local " + page, answer: "Applications",
		},
		{
			id: "getApplication", route: "GET /application",
			summary: "Show an application with its problems, instances, services, neighbours and configurations",
			params:  "application.one! group.application namespace machine limit local", answer: "Application",
		},
		{id: "getApplicationMap", route: "GET /applications/map", summary: "Show which applications call which, and whom the outage of one affects", params: "namespace.all application.selected group.selected selectedNamespace limit.map local", answer: "ApplicationMap"},
		{id: "listApplicationChanges", route: "GET /applications/changes", summary: "List the latest changes of the last day, with one entry for all services of a process", params: "namespace.all application.one group.application limit.changes local", answer: "ApplicationChanges"},
		{id: "getTimeline", route: "GET /applications/timeline", summary: "Show the number of instances over time, with publishes and problems", params: "namespace.all application.one group.application since.timeline local", answer: "Timeline"},
		{
			id: "changeAddress", route: "POST /address/{action}", summary: "Drain, disable or mark for maintenance all instances of a " +
				"machine or a process that the user may change, or undo that",
			params: "action.address address.network! namespace.address dryRun ifPlan accept confirm.address refuseAtOnce " +
				"for.drain reason.maintenance wait.drain restart.drain",
			answer: "AddressChange",
		},
	}},
	{"MCP servers", []call{
		{
			id: "listMCPServers", route: "GET /mcp/servers", summary: "List MCP servers with the numbers of their tools and endpoints",
			params: "namespace.all search.mcp offset limit.mcp", answer: "MCPServers",
		},
		{
			id: "getMCPServer", route: "GET /mcp/server", summary: "Show a version of an MCP server with its endpoints and a page of its tools, without credentials",
			params: "mcpName mcpId namespace version.mcp search.tools " + page, answer: "MCPServer",
		},
		{
			id: "switchMCPTool", route: "POST /mcp/tool", summary: "Switch a tool on or off in a version of an MCP server, and in all later versions",
			params: "mcpName mcpId namespace version.mcp tool! enabled.tool", answer: "MCPSwitch",
		},
	}},
	{"Clients", []call{
		{id: "listSubscribers", route: "GET /subscribers", summary: "List the subscribers of a service, and whether they know its latest state; late ones first", params: oneService + page + "local", answer: "Subscribers"},
		{id: "listClients", route: "GET /clients", summary: "List clients with their first ten instances and subscriptions. It reads the whole registry, so do not poll it every second", params: anyService + "search.clients user.clients sdk version.sdk protocol within local " + page, answer: "Clients"},
		{id: "getClient", route: "GET /clients/{id}", summary: "Show a client with a page of its instances and subscriptions", params: "id.client local " + page, answer: "Client"},
		{id: "listCalls", route: "GET /calls", summary: "Show who subscribes to a service and what it subscribes to; without one, the services with the most callers", params: anyService + "search within local " + page, answer: "Calls"},
	}},
	{"History", []call{
		{
			id: "getHistory", route: "GET /history", summary: "List changes with their causes",
			params: eventFilter + "dataId.filter application.history applications " + timeRange, answer: "History",
		},
		{
			id: "getProblemHistory", route: "GET /history/problems", summary: "List the problems that were open in a period, with their ends and suspected versions",
			params: "namespace.problems group.filter service application.history problem.key dataId.suspected ip.problems kind.problems since until limit local",
			answer: "ProblemHistory",
		},
		{id: "listPushes", route: "GET /pushes", summary: "List when each subscriber acknowledged a change", params: anyService + "subscriber kind " + timeRange, answer: "Pushes"},
		{
			id: "getPast", route: "GET /past", summary: "Compare the services, or the instances of one, at an earlier time with today's",
			params: "at! " + anyService + "search different local all.past " + page, answer: "Past",
		},
		{id: "followEvents", route: "GET /events", summary: "Follow changes as the server-sent events ready and missed (EventsPosition), change (Event) and unanswered (MissingMembers)", params: eventFilter + "after.event local", answer: "text/event-stream"},
	}},
	{"Configurations", []call{
		{id: "listConfigs", route: "GET /configs", summary: "List and search configurations", params: configList + "deleted content order.configs after " + page, answer: "Configs"},
		{id: "getConfig", route: "GET /config", summary: "Show a configuration with its content and gray releases", params: configKey + "version gray raw", answer: "Config text/plain"},
		{id: "publishConfig", route: "PUT /config", summary: "Publish the body. Attributes that are not sent keep their values", params: publish, body: "text/plain", answer: "ConfigOutcome"},
		{id: "deleteConfig", route: "DELETE /config", summary: "Delete a configuration and end its gray releases", params: configKey + change + "ifVersion", answer: "ConfigOutcome"},
		{id: "listConfigVersions", route: "GET /config/versions", summary: "List the versions of a configuration, newest first", params: configKey + page, answer: "ConfigVersions"},
		{id: "diffConfig", route: "GET /config/diff", summary: "Compare two versions; by default the current one with the one before", params: configKey + "from to", answer: "ConfigDiff"},
		{
			id: "listContentKeys", route: "GET /config/keys", summary: "List the keys in YAML or properties",
			params: configKey + "version gray key.content", answer: "ContentKeys",
		},
		{
			id: "editContentKeys", route: "POST /config/keys", summary: "Set, add, delete and copy keys; also needs the permission to read the target and the source",
			params: configKey + change + "ifVersion.normal force", body: "ContentEdits", answer: "ConfigOutcome",
		},
		{id: "rollbackConfig", route: "POST /config/rollback", summary: "Publish an earlier content again; by default the last one that differs", params: configKey + change + "ifVersion version", answer: "ConfigOutcome"},
		{
			id: "eraseConfig", route: "POST /config/erase", summary: "Erase the contents of old versions at this site, all or none; for administrators",
			params: configKey + "versions! message dryRun", answer: "ConfigErasure",
		},
		{
			id: "sealConfigs", route: "POST /configs/seal", summary: "Seal values in all versions of configurations, and remove their clear text from the files",
			params: "namespace message dryRun accept", body: "ConfigSeal", answer: "ConfigSealing",
		},
		{
			id: "sealValue", route: "POST /config/sealed-value", summary: "Seal one new value, and publish nothing",
			params: configKey + " dryRun", body: "NewValue", answer: "SealedValue",
		},
		{
			id: "openConfig", route: "GET /config/opened", summary: "Get a version as applications get it; needs the permission secret/ for its sealed values",
			params: configKey + "version gray", answer: "OpenedConfig",
		},
		{id: "publishGray", route: "PUT /config/gray", summary: "Publish the body for the clients that one of addresses, tag, label and percent selects. An empty body changes only the rule", params: publish + "addresses tag label percent", body: "text/plain", answer: "ConfigOutcome"},
		{
			id: "abortGray", route: "DELETE /config/gray", summary: "End a gray release",
			params: configKey + change + "ifVersion gray messageCode", answer: "ConfigOutcome",
		},
		{id: "promoteGray", route: "POST /config/promote", summary: "Give the content of a gray release to all clients", params: configKey + change + "ifVersion gray overwrite", answer: "ConfigOutcome"},
		{
			id: "startRollout", route: "POST /config/rollout",
			summary: "Roll the body out in steps, and promote it unless its clients fail. An empty body continues a gray release for a percentage",
			params: configKey + "message source dryRun.rollout ifVersion.normal ifPlan accept ifRelease type app description.config tags dataKey force " +
				"steps hold minListeners skipSites",
			body: "text/plain", answer: "Rollout",
		},
		{id: "getRollout", route: "GET /config/rollout", summary: "Show the latest rollout of a configuration", params: configKey, answer: "Rollout"},
		{
			id: "getConfigStatus", route: "GET /config/status", summary: "Show which client holds which version, and whether a version has arrived",
			params: configKey + "version.arrival skip.arrival address namesakes rollout watching probedWithinMillis after.client limit", answer: "ConfigStatus",
		},
		{id: "listConfigListeners", route: "GET /configs/listeners", summary: "Show the listeners of a namespace; needs the permission to read all of it", params: "namespace.all address looping limit", answer: "ConfigStatus"},
		{
			id: "rollbackConfigs", route: "POST /configs/rollback", summary: "Undo all changes in a namespace since a time, all or none",
			params: "namespace group.filter dataId.filter to.time! confirm " + change + " form: except", answer: "ConfigRollback",
		},
		{id: "applyConfigs", route: "POST /configs/apply", summary: "Publish and delete up to 100,000 configurations, all or none", body: "ConfigApply", answer: "ConfigOutcomes"},
		{id: "importConfigs", route: "POST /configs/import", summary: "Publish the configurations of an archive, all or none", params: "namespace policy force " + change, body: "application/zip", answer: "ConfigOutcomes"},
		{id: "exportConfigs", route: "GET /configs/export", summary: "Export one namespace in the format of Nacos, which has no tags, gray releases or history", params: configList, answer: "application/zip"},
		{id: "exportNamedConfigs", route: "POST /configs/export", summary: "Export the named configurations of one namespace; fails if one is missing", params: "namespace form: names!", answer: "application/zip"},
		{id: "getConfigHealth", route: "GET /configs/health", summary: "Show the usage of the limits, looping clients and refused reads; needs the permission to read all configurations", answer: "ConfigHealth"},
		{
			id: "followConfigs", route: "GET /configs/events", summary: "Follow new versions as the server-sent events ready, change (ConfigEvent) and missed",
			params: "namespace.all group.filter dataId.filter mirror", answer: "text/event-stream",
		},
	}},
	{"Server", []call{
		{
			id: "getOverview", route: "GET /overview", summary: "Show totals, clients by SDK, and the activity of the last hour",
			params: "namespace.overview local", answer: "Overview",
		},
		{
			id: "listProblems", route: "GET /problems", summary: "List the open problems of the cluster that the user may read, with cause and advice",
			params: "namespace.problems service group kind.problems ended limit", answer: "Problems",
		},
		{id: "resolveProblem", route: "POST /problems/resolve", summary: "End the problem of an application or a version, because the state is intended", params: "problem! namespace group.filter reason", answer: "Resolved"},
		{id: "listMustRun", route: "GET /must-run", summary: "List the applications that must run", answer: "MustRunList"},
		{id: "setMustRun", route: "PUT /must-run", summary: "Mark an application as one that must run, and list the marks. It needs the right to write its services", params: "application.one! group namespace", answer: "MustRunList"},
		{id: "unsetMustRun", route: "DELETE /must-run", summary: "Remove the mark of an application, and list the others", params: "application.one! group namespace", answer: "MustRunList"},
		{id: "listSilences", route: "GET /silences", summary: "List the silences that the user may see", answer: "Silences"},
		{
			id: "createSilence", route: "POST /silences", summary: "Keep problems from being sent. It needs the right to write all that it covers",
			params: "namespace.silence group.filter application host kind.silence problem.silence for daily zone reason!", answer: "Silence",
		},
		{id: "reportRender", route: "POST /renders", summary: "Tell the state of a file, as `rollcall render` does every 10 s", body: "RenderReport", answer: "Done"},
		{id: "endSilence", route: "DELETE /silences/{id}", summary: "End a silence, and list the others", params: "id", answer: "Silences"},
		{id: "testNotifications", route: "POST /notify/test", summary: "Make the leader send a test message to the targets of notifications", params: "target.notify", answer: "NotifyTest"},
		{id: "getAbout", route: "GET /about", summary: "Show the version, the state of the cluster and the caller's namespaces, to any user", answer: "About"},
		{id: "getOpenAPI", route: "GET /openapi.json", summary: "Get this description", answer: "application/json", public: true},
		{id: "listNamespaces", route: "GET /namespaces", summary: "List the namespaces", params: "current", answer: "Namespaces"},
		{
			id: "createNamespace", route: "POST /namespaces", summary: "Create a namespace",
			params: "id.namespace name.namespace! description startClean keepPermissions accept dryRun ifPlan", answer: "Namespaces",
		},
		{
			id: "previewNamespace", route: "GET /consequences/namespace", summary: "Show the permissions, clients and contents that a creation or deletion concerns",
			params: "of.namespace! namespace.preview!", answer: "Consequences",
		},
		{id: "updateNamespace", route: "PUT /namespaces/{id}", summary: "Rename a namespace", params: "id.namespace name.namespace! description", answer: "Namespaces"},
		{id: "deleteNamespace", route: "DELETE /namespaces/{id}", summary: "Delete an empty namespace", params: "id.namespace dryRun ifPlan", answer: "Namespaces"},
		{id: "listSwitches", route: "GET /switches", summary: "Show the switches, by their names in Nacos", answer: "application/json"},
		{id: "setSwitch", route: "PUT /switches/{name}", summary: "Set a switch, and show all", params: "name value!", answer: "application/json"},
		{id: "listMembers", route: "GET /members", summary: "List the members of the cluster with their versions, clients and problems", answer: "Members"},
		{id: "removeMember", route: "DELETE /members/{id}", summary: "Remove a member permanently", params: "id", answer: "Done"},
		{id: "drainMember", route: "POST /members/{id}/drain", summary: "Send the clients of a member to the others", params: "id", answer: "MemberDrained"},
		{id: "listSettings", route: "GET /settings", summary: "Show the settings in force for the tasks of the leader, and this member's own values", answer: "Settings"},
		{
			id: "applySettings", route: "POST /settings/apply", summary: "Put the settings of one member into force",
			params: "member.settings dryRun accept confirm.settings only.settings", answer: "Settings",
		},
		{id: "backup", route: "GET /backup", summary: "Download a backup", answer: "application/octet-stream"},
		{id: "listBackups", route: "GET /backups", summary: "List the scheduled backups in the server's folder or bucket", params: "verify", answer: "StoredBackups"},
		{id: "getBackupStatus", route: "GET /backups/status", summary: "Show the state of scheduled backups, and the last good one", params: "compare", answer: "BackupStatus"},
		{
			id: "restore", route: "POST /restore",
			summary: "Replace the persistent data of a standalone server with a backup of up to 1 GiB. Without accept, nothing objects",
			params:  "dryRun accept", body: "application/octet-stream", answer: "Restored",
		},
		{id: "export", route: "GET /export", summary: "Download the persistent data, one JSON object a line", answer: "application/x-ndjson"},
	}},
	{"Sites", []call{
		{id: "getSites", route: "GET /sites", summary: "Show the role of this site and its links to others", answer: "Sites"},
		{
			id: "promoteSite", route: "POST /sites/promote", summary: "Make this follower a primary. If it is refused, done is false and objections says why",
			params: "dryRun accept force.promote", answer: "SitePlan",
		},
		{
			id: "followSite", route: "POST /sites/follow", summary: "Show what following the primary would change; with accept, or with the epoch of that answer, do it",
			params: "dryRun accept epoch ifPlan", answer: "SitePlan",
		},
		{id: "forgetFollower", route: "DELETE /sites/followers/{name}", summary: "Remove a follower from the list of a primary", params: "name", answer: "Sites"},
		{
			id: "getSiteChanges", route: "POST /sites/changes", params: "site! cluster.site! mode!", answer: "application/x-ndjson",
			summary: "For other sites only: get the changes of a primary. The further parameters and the format are internal",
		},
		{id: "watchSiteInstances", route: "POST /sites/instances", summary: "For other sites only: stream the instances of services. The format is internal", body: "application/octet-stream", answer: "application/x-ndjson"},
	}},
	{"Accounts", []call{
		{id: "login", route: "POST /login", summary: "Get a session token", params: "form: username! password! cookie", answer: "Login", public: true},
		{id: "logout", route: "POST /logout", summary: "End the session in the bearer token or the cookie, and delete the cookie", answer: "Done", public: true},
		{id: "getSelf", route: "GET /self", summary: "Show the caller's user and permissions", answer: "Self"},
		{id: "countAccounts", route: "GET /accounts", summary: "Count users, permissions, tokens, keys and certificates", answer: "AccountCounts"},
		{id: "listUsers", route: "GET /users", summary: "List users with their roles", answer: "Users"},
		{id: "createUser", route: "POST /users", summary: "Create a user, with a password or its hash", params: "form: name! password passwordHash", answer: "Done"},
		{id: "deleteUser", route: "DELETE /users/{name}", summary: "Delete a user", params: "name credentials accept dryRun ifPlan", answer: "Revoked"},
		{
			id: "deleteUserByName", route: "DELETE /users", summary: "Delete a user with any name, such as a/b",
			params: "name! credentials accept dryRun ifPlan", answer: "Revoked",
		},
		{
			id: "setPasswordByName", route: "PUT /passwords", summary: "Set the password of a user with any name, or its hash",
			params: "form: name! password passwordHash oldPassword", answer: "Revoked",
		},
		{id: "endSessionsByName", route: "DELETE /sessions", summary: "End all sessions of a user with any name", params: "name!", answer: "Revoked"},
		{
			id: "previewAccounts", route: "GET /consequences/accounts", summary: "Show who would gain or lose access by a change",
			params: "of.accounts! user role resource action id name credentials", answer: "Consequences",
		},
		{
			id: "getRevocation", route: "GET /revocation", summary: "Show whether a user, a role of a user or a permission has been deleted",
			params: "user role resource action", answer: "Revocation",
		},
		{
			id: "setPassword", route: "PUT /users/{name}/password", summary: "Set the password of a user, or its hash",
			params: "name form: password passwordHash oldPassword", answer: "Revoked",
		},
		{id: "endSessions", route: "DELETE /users/{name}/sessions", summary: "End all sessions of a user", params: "name", answer: "Revoked"},
		{
			id: "grantAccess", route: "POST /grants", params: "form: user! grant! password", answer: "Revoked",
			summary: "Set permissions of one user in a role of its own, all or none. With a password, create the user too",
		},
		{id: "addRole", route: "POST /roles", summary: "Give a role to a user", params: "role! user! keepPermissions accept dryRun ifPlan", answer: "Revoked"},
		{
			id: "deleteRole", route: "DELETE /roles", summary: "Take a role from a user; without one, delete the role with its permissions",
			params: "role! user credentials force.anonymous accept dryRun ifPlan", answer: "Revoked",
		},
		{id: "listPermissions", route: "GET /permissions", summary: "List permissions", answer: "Permissions"},
		{id: "addPermission", route: "POST /permissions", summary: "Give a permission to a role", params: "role! resource! action!", answer: "Done"},
		{
			id: "deletePermission", route: "DELETE /permissions", summary: "Take a permission from a role",
			params: "role! resource! action! force.anonymous accept dryRun ifPlan", answer: "Revoked",
		},
		{id: "listAnonymous", route: "GET /anonymous", summary: "List what is open without a login, and the clients that use it", answer: "Anonymous"},
		{
			id: "closeAnonymous", route: "POST /anonymous/close", summary: "Require a login in one namespace, or in all",
			params: "namespace.anonymous all.anonymous force.anonymous accept dryRun ifPlan", answer: "AnonymousClosing",
		},
		{id: "listAccessKeys", route: "GET /access-keys", summary: "List access keys", answer: "AccessKeys"},
		{id: "createAccessKey", route: "POST /access-keys", summary: "Create an access key. Only this answer has its secret", params: "user! region", answer: "AccessKey"},
		{id: "deleteAccessKey", route: "DELETE /access-keys/{id}", summary: "Delete an access key", params: "id accept dryRun ifPlan", answer: "Revoked"},
		{id: "listTokens", route: "GET /tokens", summary: "List the tokens of programs", answer: "Tokens"},
		{id: "createToken", route: "POST /tokens", summary: "Create a token. Only this answer has its secret", params: "name! grant! ttl", answer: "Token"},
		{id: "deleteToken", route: "DELETE /tokens/{name}", summary: "Delete a token", params: "name accept dryRun ifPlan", answer: "Revoked"},
		{id: "deleteTokenByName", route: "DELETE /tokens", summary: "Delete a token with any name", params: "name! accept dryRun ifPlan", answer: "Revoked"},
		{id: "listCertificates", route: "GET /certificates", summary: "List the client certificates of users", answer: "Certificates"},
		{id: "addCertificate", route: "POST /certificates", summary: "Assign the subject of a client certificate to a user", params: "subject! user!", answer: "Done"},
		{id: "deleteCertificate", route: "DELETE /certificates", summary: "Remove the assignment of a subject", params: "subject!", answer: "Revoked"},
		{id: "listSigningKeys", route: "GET /signing-keys", summary: "List the keys that sign sessions", answer: "SigningKeys"},
		{id: "rotateSigningKey", route: "POST /signing-keys", summary: "Create a new key for signing sessions", answer: "Revoked"},
	}},
	{"Company login", []call{
		{id: "getLoginMethods", route: "GET /login", summary: "Show the ways to log in besides local users", answer: "LoginMethods", public: true},
		{id: "checkProviders", route: "GET /providers", summary: "Check the LDAP directory and the OpenID provider", params: "account", answer: "ProviderChecks"},
		{id: "startBrowserLogin", route: "GET /oidc/start", summary: "Send a browser to the OpenID provider. The login ends with a cookie at a page of the console, or with a ticket at a port on loopback", params: "return port.login challenge", answer: redirect, public: true},
		{id: "finishBrowserLogin", route: "GET /oidc/callback", summary: "Receive the browser from the OpenID provider", params: "state code error error_description", answer: redirect, public: true},
		{id: "startDeviceLogin", route: "POST /oidc/device", summary: "Start a device flow", answer: "DeviceLogin", public: true},
		{id: "getOIDCToken", route: "POST /oidc/token", summary: "Get the session for a ticket with its verifier, or for a device flow", params: "form: ticket verifier device", answer: "OIDCToken", public: true},
	}},
}

const instant = " A time such as 2006-01-02T15:04:05Z, milliseconds since 1970, or an age such as 15m."

// parameters has the type and the description of each parameter. The part of a key after a dot
// tells parameters of one name apart. A type is that of JSON, "repeated", or values separated by |.
var parameters = map[string][2]string{
	"namespace":          {"string", "The ID of the namespace; public by default."},
	"namespace.problems": {"string", "Only the problems of this namespace and those of the server."},
	"kind.problems":      {"string", "Only these kinds, separated by commas."},
	"problem":            {"string", "The ID or the incident of a problem, or the name of its application, service or configuration."},
	"reason":             {"string", "Why, in one line of up to 512 bytes."},
	"namespace.silence":  {"string", "Only this namespace; * matches any text. Without it, a group and an application, the server is covered too."},
	"application":        {"string", "Only this application; * matches any text."},
	"host":               {"string", "Only problems whose lost instances were all at this address, and those of a member there; * matches any text."},
	"problem.silence":    {"string", "Only the open problem with this ID, unless it gets more severe. It excludes the other conditions."},
	"kind.silence":       {"string", "Only this kind of problem; * matches any text."},
	"for":                {"string", "How long the silence lasts, such as 2h. It is required without daily."},
	"daily":              {"string", "The time of each day, such as 22:00-06:00."},
	"zone":               {"string", "The time zone of daily, such as Asia/Shanghai or +08:00."},
	"target.notify":      {"string", "The name of one target; all by default."},
	"namespace.all":      {"string", "The ID of the namespace; public by default, * for all."},
	"namespace.filter":   {"string", "The ID of the namespace. The default is public if a service is named, and otherwise all. With a service, the history, events and clients take * for all namespaces or groups."},
	"group":              {"string", "The group; DEFAULT_GROUP by default."},
	"group.filter":       {"string", "Only this group."},
	"service":            {"string", "The service, also as group@@service."},
	"cluster":            {"string", "The cluster of the service, such as DEFAULT."},
	"cluster.filter":     {"string", "Only this cluster of the service."},
	"offset":             {"integer", "How many entries to skip."},
	"limit":              {"integer", "The size of a page, at most 10,000."},
	"applications":       {"boolean", "Name each instance's application instead of its metadata, and do not merge the entries of an action on an address."},
	"ended":              {"boolean", "Also list the problems of applications that have ended within the last day."},
	"dataId.suspected":   {"string", "Only problems for which a version of this configuration was suspected."},
	"ip.problems":        {"string", "Only problems of instances or members at this address."},
	"local":              {"boolean", "Answer for this member only, without asking the others."},
	"within":             {"string", "Only what concerns this namespace."},
	"search":             {"string", "A part of the name or group, in any case."},
	"search.instances":   {"string", "A text that the instances must contain."},
	"search.address":     {"string", "A part of IP:PORT."},
	"search.clients":     {"string", "A part of the address or the application."},
	"key":                {"string", "The key of the metadata; by default one that holds a version."},
	"key.content":        {"string", "Also return the value of this key, which may be in any spelling."},
	"member.settings":    {"string", "The whole ID of a voter; by default the member that answers."},
	"confirm.settings":   {"boolean", "Accept every objection of the kinds setting and backup-conflict."},
	"only.settings":      {"string", "What to confirm: settings or data. It is required if both wait for a confirmation."},
	"verify":             {"boolean", "Read each backup and compare it with its checksum."},
	"compare":            {"boolean", "Compare the data with the last backup now. Otherwise the answer may not know of the latest changes."},
	"reverse":            {"boolean", "Reverse the order."},
	"order.instances":    {"address|problems|weight", "The order of the instances."},
	"problems":           {"boolean", "Only what has instances that get no traffic."},
	"order.services":     {"name|instances|problems|subscribers|changed", "Except for name, the highest value comes first, and the server reads all services."},

	"application.history":  {"string", "Only the application with exactly this name."},
	"problem.key":          {"string", "Only the problems with this incident, or with this ID if they have no incident."},
	"namespace.overview":   {"string", "Only the totals and warnings of this namespace, without clients and activity; all by default."},
	"application.one":      {"string", "The name of the application."},
	"application.selected": {"string", "The name of the selected application."},
	"group.application":    {"string", "The group of the application; by default DEFAULT_GROUP, or else the first that has the name."},
	"group.selected":       {"string", "The group of the selected application; empty for a mere client."},
	"selectedNamespace":    {"string", "The namespace of the selected application, if it is not that of the map."},
	"search.mcp":           {"string", "A part of the name, in any case."},
	"search.tools":         {"string", "A part of the name of a tool, in any case."},
	"limit.mcp":            {"integer", "The size of a page; 100 by default. A page has at most 500 servers."},
	"mcpName":              {"string", "The name of the MCP server. Give this or mcpId."},
	"mcpId":                {"string", "The ID of the MCP server. It takes precedence over the name."},
	"tool":                 {"string", "The name of the tool."},
	"enabled.tool":         {"boolean", "Switches the tool on. Otherwise it is switched off."},
	"version.mcp":          {"string", "The version; the latest by default."},
	"search.applications":  {"string", "A part of the name, of a service or of an address, in any case."},
	"limit.map":            {"integer", "The number of applications; 40 by default, at most 500."},
	"limit.changes":        {"integer", "The number of changes; 10 by default, at most 100."},
	"since.timeline":       {"string", "The beginning; an hour ago by default." + instant},
	"action.address":       {"drain|maintain|undrain|disable|enable", "What to do. Maintenance also drains what registers later."},
	"restart.drain":        {"string", "A random ID of 16 to 64 ASCII characters. With drain, it begins the drain of a restart, which is refused while another restart is running. With undrain, it ends only that drain."},
	"restart.id":           {"string", "The ID with which the restart began its drain."},
	"last.restart":         {"boolean", "The restart has exited, so another restart may take over its drain at once."},
	"ended.restart":        {"string", "The time since the restart command ended, such as 3s. Without it, heartbeats and probes are not considered."},
	"for.drain":            {"string", "The time limit of a drain or of maintenance, such as 2m. There is none by default."},
	"reason.maintenance":   {"string", "Why the address is in maintenance; up to 500 characters."},
	"wait.drain":           {"string", "Delay the answer: auto waits for the acknowledgements of the subscribers and for the caches of the callers, push only for the former. A duration of up to 10m waits for that time."},
	"address.network":      {"string", "IP for a machine, or IP:PORT for a process. The actions maintain and undrain also take a network, such as 10.8.0.0/24."},
	"address.whole":        {"string", "IP for a machine, or IP:PORT for a process."},
	"namespace.address":    {"string", "Only this namespace; all by default. IP:PORT needs a namespace or * if it is registered in several."},
	"ifWeight":             {"number", "Refuse with 409 unless each instance has this weight, apart from a drain. The new weight then ends no drain."},
	"version.arrival":      {"integer", "The version that arrival is about. The default is the normal version."},
	"skip.arrival":         {"string", "What arrival does not wait for, separated by commas: gray, sites, members, or networks for listeners in maintenance."},
	"refuseAtOnce":         {"boolean", "Do not wait up to 50 s for awaited instances before refusing to take the last available instance."},
	"confirm.address":      {"boolean", "Accept every objection of the kinds last-instance, stale-proxy and vacant-address."},
	"confirm.drain":        {"boolean", "Accept every objection of the kind stale-proxy."},

	"protectThreshold": {"number", "The share of healthy instances, from 0 to 1, at or below which queries return all as healthy."},
	"selector":         {"string", "A label expression of Nacos. It is stored, but filters nothing."},
	"disabled":         {"boolean", "Refuse queries by clients of 0.9 and 1.x."},
	"metadata":         {"string", "A JSON object whose entries are added to the metadata. The value null removes an entry."},
	"probe":            {"tcp|http|none", "The kind of health check."},
	"port.probe":       {"integer", "The port to probe; 0 for that of each instance."},
	"path":             {"string", "The path of an HTTP probe."},
	"headers":          {"string", "The headers of an HTTP probe, as name:value|name:value."},
	"status":           {"integer", "The status that an HTTP probe expects."},
	"instance":         {"repeated", "IP:PORT, or IP:PORT/CLUSTER outside DEFAULT; up to 1,000 times."},
	"weight":           {"number", "The weight, from 0 to 10,000."},
	"enabled":          {"boolean", "Whether queries return the instances."},
	"machine": {"string", "Counts only the processes at this IP address, and leaves out calls and configurations. " +
		"Without it, the call reads the whole registry."},
	"ip":          {"string", "The address of the instance."},
	"port":        {"integer", "The port of the instance."},
	"clusters":    {"string", "The clusters that the query names, separated by commas."},
	"healthy":     {"boolean", "The health of persistent instances that have no probe, set one by one. It excludes the other values."},
	"healthyOnly": {"boolean", "Whether the query asks for healthy instances only."},
	"api":         {"v1|v2|v3|grpc", "The API of the query; v1 by default."},

	"id.client":   {"string", "The ID of the client. Write # as %23."},
	"sdk":         {"string", "Only this SDK, such as java; other for clients without a name."},
	"version.sdk": {"string", "Only this version of the SDK; 2.5 selects every 2.5.x."},
	"protocol":    {"grpc|http|udp", "Only this protocol."},
	"client":      {"string", "Only changes by the client with this ID."},
	"actor":       {"string", "Only changes by this user."},
	"kind":        {"string", "Only these kinds of entries, separated by commas, such as registered,removed."},
	"subscriber":  {"string", "Only this subscriber, as IP:PORT."},
	"since":       {"string", "The earliest time." + instant},
	"until":       {"string", "The latest time." + instant},
	"at":          {"string", "The time to compare with." + instant},
	"all.past":    {"boolean", "Ignore limit, because each page reads the history again. The page still ends after 32 MiB of metadata."},
	"states":      {"boolean", "Add the state of each instance, with its owners, heartbeats and overrides."},
	"different":   {"boolean", "Only what has changed since."},
	"order.time":  {"newest|oldest", "Which entries come first."},
	"cursor":      {"string", "The position of the previous answer, or end."},
	"after.event": {"string", "The ID of the last event that the reader knows, like the header Last-Event-ID."},

	"dataId":             {"string", "The data ID of the configuration."},
	"dataId.filter":      {"string", "Only this configuration."},
	"dataId.pattern":     {"string", "A whole data ID; * stands for any text."},
	"group.pattern":      {"string", "A whole group; * stands for any text."},
	"text":               {"string", "A part of the content, in any case. matches has the first three lines with it."},
	"app.filter":         {"string", "Only this application."},
	"source.filter":      {"string", "Only this source."},
	"type.filter":        {"string", "Only these types, separated by commas."},
	"tag.filter":         {"string", "Only these tags, separated by commas."},
	"gray.filter":        {"boolean", "Only configurations with a gray release."},
	"hideFrameworks":     {"boolean", "Leave out what frameworks write at run time, such as the metadata of Dubbo."},
	"deleted":            {"boolean", "Include deleted configurations that still have a history."},
	"content":            {"boolean", "Include the contents. A page then ends after 16 MiB."},
	"order.configs":      {"name|changed", "With changed, the newest change comes first."},
	"after":              {"string", "The value of next in the previous answer, to read a changing list without gaps."},
	"versions":           {"string", "Up to 1,000 version numbers, separated by commas."},
	"version":            {"integer", "The number of a version."},
	"from":               {"integer", "The older version."},
	"to.time":            {"string", "The time whose state comes back." + instant},
	"confirm":            {"boolean", "Accept every objection of the kinds emptied-namespace, listened-config and unknown-listeners."},
	"accept":             {"string", "Go on despite the objections that match KIND SUBJECT, in which * stands for any text. May be repeated."},
	"ifPlan":             {"string", "Refuse with 409 and the code plan-changed unless the state is still that of the preview with this plan."},
	"to":                 {"integer", "The newer version."},
	"gray":               {"string", "The name of a gray release. To end one, it is needed only if there are several."},
	"raw":                {"boolean", "Answer with the content only."},
	"messageCode":        {"string", "The facts that go with the message, as the JSON of a Phrase. A rollout states why it has stopped."},
	"message":            {"string", "A comment for the history, up to 1,024 characters."},
	"source":             {"string", "A label for where the change comes from."},
	"current":            {"boolean", "Catch up with the cluster first, or answer with status 503."},
	"dryRun":             {"boolean", "Answer what would happen, and change nothing."},
	"diff":               {"boolean", "Add the difference to the answer, if the caller may read the configuration."},
	"ifVersion":          {"integer", "Refuse with 409 unless this is the current version, or that of the gray release. 0 means that there must be none."},
	"overwrite":          {"integer", "The normal version that the promotion may undo. It accepts the objection of the kind overtaken for that version."},
	"ifVersion.normal":   {"integer", "Refuse with 409 unless this is the current normal version."},
	"ifRelease":          {"integer", "Refuse with 409 unless this is the version of the current step."},
	"dryRun.rollout":     {"boolean", "Count the clients of each step, or refuse like a start, and change nothing."},
	"steps":              {"string", "Up to 10 ascending percentages, separated by commas. The default is the plan of a rollout that continues, or else 10,50."},
	"hold":               {"string", "How long each step is watched, from 1s to 1h. The default is the plan of a rollout that continues, or else 2m."},
	"watching":           {"integer", "The version of the step that the caller watches, or 0 before its first step. A step that nobody watches is a problem."},
	"probedWithinMillis": {"integer", "Probe the listed clients that have the content of a step, unless they have answered a probe that is at most this old."},
	"after.client":       {"string", "List and count only the gRPC clients with a greater ID, in that order, and nothing else. 0 precedes all IDs."},
	"minListeners":       {"integer", "Refuse with 409 if the configuration has fewer listeners."},
	"skipSites":          {"boolean", "Neither wait for follower sites, nor watch their clients."},
	"rollout":            {"boolean", "Also describe the latest rollout."},
	"force":              {"boolean", "Accept every objection of the kinds syntax and below-list, which have the status 422."},
	"type":               {"string", "The type, such as yaml. A new configuration gets the one that the ending of its data ID suggests."},
	"app":                {"string", "The application."},
	"description.config": {"string", "The description of the configuration."},
	"tags":               {"string", "Tags for searches, separated by commas."},
	"dataKey":            {"string", "The encryptedDataKey of content that an SDK has encrypted."},
	"addresses":          {"string", "Select clients by these IP addresses, separated by commas."},
	"tag":                {"string", "Select clients with this tag."},
	"label":              {"string", "Select gRPC clients with this label, as KEY=VALUE."},
	"percent":            {"integer", "Select this percentage of the gRPC clients."},
	"address":            {"string", "Only listeners with this IP address."},
	"namesakes":          {"boolean", "Also list the clients that wait for the same data ID in a namespace or group that lacks it."},
	"user.clients":       {"string", "Only the gRPC clients of this user."},
	"mirror":             {"string", "The namespaces that the reader mirrors, separated by commas, or *. Their configurations cannot be sealed meanwhile."},
	"looping":            {"boolean", "Only listeners that fetch the same version again and again."},
	"except":             {"string", "Up to 10,000 configurations that stay as they are, as GROUP/DATAID, separated by commas."},
	"names":              {"string", "Up to 10,000 configurations as GROUP/DATAID, separated by commas."},
	"policy":             {"abort|skip|overwrite", "If a key exists: refuse the whole archive (the default), keep the key, or update it."},

	"credentials": {"delete|keep", "What becomes of the tokens and access keys that a leaving administrator has created. Without it, each is an objection."},
	"startClean":  {"boolean", "Delete the permissions and erase the old versions that a deleted namespace with this ID has left."},
	"keepPermissions": {
		"boolean",
		"Accept every objection of the kind left-over-permission.",
	},
	"of.accounts":       {"delete-user|add-role|delete-role|delete-permission|delete-key|delete-token", "The change."},
	"of.namespace":      {"create|delete", "The change."},
	"namespace.preview": {"string", "The ID of the namespace."},

	"namespace.anonymous": {"string", "The ID of the namespace to close. Give this or all."},
	"all.anonymous":       {"boolean", "Close every namespace."},
	"force.anonymous":     {"boolean", "Accept every objection of the kinds anonymous-clients and unknown-clients."},

	"force.promote": {"boolean", "Accept every objection of the kind missing-changes."},
	"epoch":         {"string", "The epoch of the primary, from the answer without this parameter."},
	"site":          {"string", "The name of the site that asks."},
	"cluster.site":  {"string", "The ID of the cluster that asks."},
	"mode":          {"pull|preview|probe", "Wait for changes, get them at once, or get only the role and the epoch."},

	"id":             {"string", "The ID."},
	"id.namespace":   {"string", "The ID of the namespace."},
	"name":           {"string", "The name."},
	"name.namespace": {"string", "The display name."},
	"description":    {"string", "The description of the namespace."},
	"value":          {"string", "The new value."},
	"username":       {"string", "The name of the user."},
	"user":           {"string", "The name of the user."},
	"password":       {"string", "The password, up to 72 bytes."},
	"oldPassword":    {"string", "The current password. Users who set their own must send it."},
	"passwordHash":   {"string", "A bcrypt hash with a cost of up to 14."},
	"cookie":         {"boolean", "Put the token into a cookie that scripts cannot read, and that only this API accepts."},
	"role":           {"string", "The name of the role."},
	"resource":       {"string", "What the permission covers, such as dev:*:*."},
	"action":         {"r|w|rw", "Read, write or both."},
	"region":         {"string", "The region that the SDK signs its requests for, if any."},
	"grant":          {"repeated", "An action and a resource, such as rw dev:*:*."},
	"ttl":            {"string", "How long the token is valid, such as 12h or 90d. Without it, it does not expire."},
	"subject":        {"string", "The subject of the certificate."},

	"account":           {"string", "Also explain what a login with this name would do."},
	"return":            {"string", "The page of the console at which the login ends, such as #/services."},
	"port.login":        {"integer", "The port on loopback at which a command waits for the ticket."},
	"challenge":         {"string", "The PKCE challenge (S256) of the command."},
	"state":             {"string", "The state that the provider returns."},
	"code":              {"string", "The authorization code."},
	"error":             {"string", "The code with which the provider refuses the login."},
	"error_description": {"string", "The provider's text for the error."},
	"ticket":            {"string", "The ticket of a browser login."},
	"verifier":          {"string", "The PKCE verifier of the challenge."},
	"device":            {"string", "The value of device in the answer that started the flow."},
}

// streamed are the types of server-sent events, which no call has as its answer.
var streamed = []string{"Event", "EventsPosition", "MissingMembers", "ConfigEvent"}

// optional are the types of requests whose fields all have defaults.
var optional = []string{"ConfigChange"}
