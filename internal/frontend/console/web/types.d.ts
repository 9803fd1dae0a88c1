// Types for the JSDoc comments. Those of answers follow the Go package opsv1.

/** Draws the page in the next animation frame, and then calls then. */
export type Update = (then?: () => void) => void
export type Route = { page: string, parts: string[], query: URLSearchParams }
export type Query = Record<string, string | undefined>

export type Logout = { ended: boolean, reason?: string, reasonCode?: Phrase }
export type Namespace = { id: string, name: string, description?: string, listed?: boolean }
export type ProblemCount = { namespace: string, problems: number, critical: number, silenced: number }
export type About = { name?: string, version?: string, server: string, members: number, down?: string[], leaderless?: boolean, problems?: number, critical?: number, silenced?: number, problemsUnknown?: boolean, problemsByNamespace?: ProblemCount[], namespaces: Namespace[], mcpServers?: Record<string, number> }
export type Phrase = { code: string, values?: Record<string, string>, cause?: Phrase }
export type Unanswered = { id: string, server: string, problem: string }
export type BackupStatus = {
  state: 'off' | 'ok' | 'failing' | 'old' | 'unknown', location?: string, encrypted?: boolean, sameDisk?: boolean,
  last?: { contents: { configs: number } }, ageMillis?: number, waitingMillis?: number, error?: string, errorCode?: Phrase,
}
export type Grant = { resource: string, action: string }

export type Service = { namespace: string, group: string, service: string }
export type ServiceSummary = Service & { instances: number, missing?: number, healthy: number, problems: number, disabled: number, drained: number }
export type Address = { ip: string, port: number, cluster: string }
export type Instance = Address & { healthy: boolean, enabled: boolean, weight: number, awaited?: Wait }
export type Wait = { since: number, leavesIn: number, reason: string, reasonCode?: Phrase }
export type InstanceCounts = { key?: string, keys: string[], values: { value: string, instances: number, problems: number }[] }
export type Client = { id: string, address?: string, ip?: string, app?: string, application?: string, agent?: string }

export type MCPSummary = {
  namespace: string, id: string, name?: string, damagedIndex?: ConfigKey, version?: string, protocol?: string, description?: string,
  disabled?: boolean, local?: boolean, tools: number | null, endpoints: number | null,
}
export type MCPUnknown = { reason: string, reasonCode?: Phrase }
export type MCPTool = { name: string, description?: string, off?: boolean, arguments?: { name: string, type?: string, required?: boolean, description?: string }[], omitted?: number }
export type MCPEndpoint = { protocol?: string, address: string, port: number, path?: string }
export type MCPServer = {
  namespace: string, id: string, name: string, shadowed?: boolean, version: string, latest: string, versions: string[], protocol?: string, description?: string,
  disabled?: boolean, local?: boolean, configs: ConfigKey[], services?: Service[], tools: { unknown?: MCPUnknown, tools?: MCPTool[], total: number },
  endpoints: { unknown?: MCPUnknown, backends?: MCPEndpoint[], totalBackends: number, frontends?: MCPEndpoint[], totalFrontends: number },
}

export type ConfigKey = { namespace: string, group: string, dataId: string }
export type GrayRule = { addresses?: string, tag?: string, label?: string, percent?: number }
export type Attributes = { type: string, app: string, description: string, tags: string }
export type Version = Partial<Attributes> & {
  version: number, time: number, change: string, size: number, md5?: string, live?: boolean, gray?: GrayRule & { name: string },
  author: { api?: string, user?: string, stated?: string, from?: string }, message?: string, messageCode?: Phrase, warning?: string, warningCode?: Phrase, copyOf?: number, successor?: number, content?: string, dataKey?: string,
  erased?: boolean, overtakenBy?: number, endPlan?: string, use?: string, effect?: string, schema?: string,
}
export type Config = ConfigKey & Version & { newest?: number, plan?: string, writable: boolean, onlyHere?: boolean, source?: string, releases?: Version[], matches?: { line: number, text: string, gray?: string }[] }
export type Outcome = ConfigKey & {
  change: string, gray?: string, version?: number, before?: number, warning?: string, warningCode?: Phrase, diff?: string, plan?: string,
  notices?: { text: string, textCode?: Phrase }[], objections?: import('./objections.js').Objection[],
  attributes?: string[], attributesBefore?: Record<string, string>, attributesAfter?: Record<string, string>, undoes?: Version[],
}
export type Outcomes = { outcomes: Outcome[], plan?: string, objections?: Outcome['objections'], counts: Record<string, number>, leftOut?: { name: string, reason: string, reasonCode?: Phrase }[] }
export type Undo = Outcomes & { before: number, earlier?: number, horizon?: number, unknown?: ConfigKey[], erased?: ConfigKey[], frameworks?: ConfigKey[], removedMcpServers?: string[] }
export type Count = { total: number, current: number }
export type Listener = { address: string, app?: string, application?: string, agent?: string, protocol: string, version?: number, wanted?: number, gray?: string, since: number, current: boolean, looping?: boolean, refused?: boolean, rejected?: boolean }
export type ProblemConfig = ConfigKey & { version: number, gray?: string, rollbackTo?: number }
export type ProblemTexts = { summary: string, cause?: string, advice?: string }
export type Problem = ProblemTexts & {
  id: string, kind: string, severity: string, since: number, zh: ProblemTexts, causeCode?: Phrase, service?: Service, config?: ProblemConfig,
  application?: string, incident?: string, recovering?: boolean, relapsed?: boolean, silence?: { id?: number, until: number, ended?: boolean, by?: string, reason: string, zhReason: string },
}
export type Incident = Problem & { resolvable?: boolean, services?: Service[], totalServices?: number, hosts?: string[], changed?: ProblemConfig[] }
export type Problems = {
  time: number, problems: Incident[], notes: Incident[], total: number, totalNotes: number, unanswered?: Unanswered[],
  incidents?: Incident[], noteIncidents?: Incident[], totalIncidents?: number, totalNoteIncidents?: number, silenced?: number, shared?: string, zhShared?: string,
}
export type Silence = {
  id: number, namespace?: string, group?: string, application?: string, host?: string, kind?: string, problem?: string,
  until?: number, daily?: string, zone?: string, by?: string, reason: string, mayEnd: boolean,
}
export type DurationRange = { minMillis: number, maxMillis: number }
export type Excuse = { reason: string, application?: string, clients: number, ran: DurationRange, ranBefore?: DurationRange }
export type Verdict = ProblemConfig & {
  state: string, fetched: number, failed: number, rejected?: number, missing?: number, absent?: number, awaited?: number, tentative?: boolean,
  failures?: { address: string, app?: string, kind: string, time: number }[], excused?: Excuse[],
}
export type ConfigSite = { site: string, state: string }
export type SiteLink = ConfigSite & { url?: string, detail?: string, detailCode?: Phrase, lastContact: number, lagMillis?: number, services?: number }
export type Sites = { site: string, primary?: SiteLink, followers: SiteLink[], fallback?: SiteLink[], warning?: string, warningCode?: Phrase }
export type RolloutStep = { percent: number, clients: number, applications?: number, names?: string[], added?: boolean }
export type Rollout = {
  state: string, reason?: string, reasonCode?: Phrase, percent: number, release: number, version?: number, ended?: number, endVersion?: number, user?: string, byServer?: boolean,
  steps?: number[], message?: string, holdMillis?: number, holdEnds?: number, fetched: number, failed: number, failures?: { address: string, app?: string }[], others: number, othersFailed: number,
  warnings?: { warning: string, warningCode?: Phrase }[], plan?: RolloutStep[], listeners?: number, excused?: Excuse[],
  kept?: number, applications?: number, base?: number, promotedBy?: string,
}
export type Status = Count & { arrival?: { state: 'waiting' | 'delivered' | 'failing' | 'unknown', gray?: string }, rollout?: Rollout, sites?: ConfigSite[], config?: Config, verdicts?: Verdict[], listeners: Listener[], apps?: Record<string, Count>, releases?: Record<string, Count>, unanswered?: Unanswered[] }

/** An error of a request; see Refusal in api.js. */
export type Failure = Error & { status?: number, objections?: Outcome['objections'], code?: string, config?: { syntax?: boolean, line?: number, column?: number, elsewhere?: ConfigKey[] } }
export type FieldEvent = Event & { target: HTMLInputElement }
