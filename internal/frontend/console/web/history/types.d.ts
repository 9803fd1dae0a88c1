// Types for the JSDoc comments. Those of answers follow the Go package opsv1.

import type { ConfigKey, Incident, Phrase, Service } from '../types.js'

export type Cause = { text: string, kind: string, api?: string, op?: string, from?: string, actor?: string, detail?: string, detailCode?: Phrase }
export type Entry = Partial<Service> & {
  seq: number, time: number, kind: string, cause: Cause, members?: string[], client?: string,
  instance?: { ip: string, port: number, cluster: string, application?: string, weight?: number, enabled?: boolean },
  config?: ConfigKey & { version: number, change?: string, gray?: string, framework?: boolean },
}

export type VersionChange = { version: number, time?: number, by?: string, gray?: string, copyOf?: number, deleted?: boolean }
export type SuspectedVersion = ConfigKey & VersionChange & { next?: VersionChange }
export type RecordedProblem = Incident & {
  state: 'open' | 'ended' | 'unknown', ended?: number, lastSeen?: number, reason?: string, by?: string, downMillis?: number, repeats?: number,
  silenced?: boolean, ranAgain?: number, unconfirmed?: boolean, suspects?: SuspectedVersion[],
}
export type ProblemHistory = { time: number, problems: RecordedProblem[], omitted?: number, begins?: number, damaged?: number }

/** What the entries of a row have in common. */
export type Subject = 'process' | 'machine' | 'services' | 'framework' | 'single'

/** Entries with one cause, newest first. They happened from time to latest. If isCut, older ones may not have been read. */
export type Group = { id: string, subject: Subject, entries: Entry[], time: number, latest: number, isCut: boolean }
export type ProblemRow = { id: string, time: number, problem: RecordedProblem, recovery?: { relapsed?: boolean }, isChosen: boolean }
export type Row = Group | ProblemRow

/** Each end is empty, an age such as 15m, or a time. */
export type Period = { since?: string, until?: string }
