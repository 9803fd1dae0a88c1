// Types for the JSDoc comments. They follow applications.go of the Go package opsv1.

import type { Address, ConfigKey, Incident, Service, ServiceSummary } from '../types.js'

export type AppName = { namespace: string, group: string, application: string }
export type Size = { total: number, available: number, unhealthy: number, stopped: number, missing: number }
export type App = AppName & { processes: Size, services: number, callers: number, callees: number, down?: boolean, severity?: string, recovering?: boolean, relapsed?: boolean, silenced?: boolean, mustRun?: boolean, distance?: number, hiddenCallers?: number, hiddenCallees?: number }
export type Apps = { applications: App[], total: number, namespaces: number, processes: Size }
export type Cause = { text: string, kind: string, op?: string, actor?: string }
export type Process = { ip: string, port: number, ports: number[], state: string, services: number, available: number, drained?: number, disabled?: number, version?: string, lost?: number, cause?: Cause, awaited?: import('../types.js').Wait }
export type Listener = { ip: string, version: number, current: boolean, gray?: string, refused?: boolean }
export type AppConfig = ConfigKey & { version: number, time?: number, user?: string, byAddress?: boolean, listeners: Listener[] }
export type AppDetails = {
  time: number, summary: App, problems: Incident[], processes: Process[], services: ServiceSummary[],
  callers: App[], callees: App[], affected: number, hiddenCallers?: number, hiddenCallees?: number, configs: AppConfig[], unlinkedListeners?: number,
}
export type Call = { from: number, to: number }
export type AppMap = { applications: App[], calls: Call[], total: number, affected: number }
export type Changes = { changes: Change[], truncated?: boolean, damaged?: number }
export type Change = Service & {
  time: number, kind: string, cause: Cause, detail?: string, instance?: Address, config?: ConfigKey & { version: number }, application?: string, services?: number,
}
export type Mark = { time: number, config?: ConfigKey & { version: number }, application?: string, severity?: string }
export type Timeline = { from: number, to: number, points: { time: number, healthy: number, unhealthy: number }[], marks: Mark[], marksTruncated?: boolean, damaged?: number }
export type Maintenance = { ip: string, network?: boolean, port?: number, namespace?: string, author?: string, reason?: string, since: number, until?: number }
export type OutOfTraffic = {
  state: string, action: string, instances: (Service & Address & { cluster: string })[], absent?: boolean, byClient?: boolean, author?: string, since?: number, until?: number,
}
export type MaintenanceList = { maintenance: Maintenance[], outOfTraffic?: OutOfTraffic[], omitted?: number }
export type AddressChange = {
  plan?: string, objections?: import('../objections.js').Objection[],
  instances: (Service & Address & { application: string, last?: boolean, lastOf?: string, mirroredFrom?: string })[], unchanged: number, forbidden?: number,
  applications?: { namespace: string, group: string, application: string, leaving: number, staying: number }[],
  maintenance?: Maintenance[], ended?: Maintenance[], awaited?: unknown[], unwatched?: { file: string, address: string }[], otherPorts?: number[], elsewhere?: number,
  callers?: { pending: number, unanswered?: string[], remainingMillis: number },
}
export type Point = { x: number, y: number }
