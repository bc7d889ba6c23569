// What the leader asks the nodes about the data of a copy, and what they answer. No value of a row leaves its node.

/** The agent's endpoint for a `DataTask`. It answers with a `DataEvent` in each line. */
export const copyDataPath = '/copy-data';

/**
 * - `survey` searches the volumes for databases, and `reach` asks whether the servers answer.
 * - `inventory` reads every table.
 * - `mark` notes the state of the tables before a release, and begins to watch their locks.
 * - `after` reads what has changed since, and compares the files with the baseline.
 * - `before` reads the same tables from servers that run on the baseline.
 * - `scripts` finds the losses that the one-off services have caused alone, on a further clone.
 * - `control` excuses the losses that the serving release has caused on the baseline too. It can be repeated.
 */
export type DataStep = 'survey' | 'reach' | 'inventory' | 'mark' | 'after' | 'before' | 'scripts' | 'control';

/** The claim of a rehearsal that keeps the data of another one as it was captured. */
export const baselineClaimName = (claim: string): string => `before.${claim}`;

/** The clone of a baseline on which the one-off services run without the application. */
export const scriptsClaimName = (claim: string): string => `scripts.${claim}`;

export interface DataRequest {
  readonly step: DataStep;
  /** A read that delivers nothing for this long has timed out. */
  readonly patienceSeconds: number;
  /** With this, an inventory times out although it makes progress. */
  readonly limitSeconds?: number;
  /** The files that `after` does not compare, because the deploy itself has replaced them. */
  readonly delivered?: readonly { readonly claim: string; readonly path: string }[];
  /** Only the services that the one-off services had beside them have run, so `control` may excuse their losses too. */
  readonly excusesScripts?: boolean;
}

export interface DataTask extends DataRequest {
  readonly namespace: string;
  /** Those on the node, with the names of their directories. */
  readonly volumes: readonly {
    readonly claim: string;
    readonly directory: string;
    readonly baseline?: string | undefined;
    readonly scripts?: string | undefined;
  }[];
}

/** A part of a volume. Each further field narrows it. */
export interface DataPlace {
  readonly claim: string;
  /** The name of a `DatabaseKind`, or `sqlite`. Absent for files. */
  readonly kind?: string;
  /** The service of a server. */
  readonly service?: string;
  /** The name of a database, or the path of an SQLite file. */
  readonly database?: string;
  /** A table, a collection or a numbered database of Redis. For files, a directory at the top of the volume. */
  readonly table?: string;
  readonly column?: string;
}

export interface VolumeContent {
  readonly claim: string;
  /** After a comparison, without those of databases. */
  readonly files: number;
  /** The data directories of servers, relative to the volume. Only a survey has them. */
  readonly directories: readonly { readonly kind: string; readonly path: string }[];
}

export interface ServerState {
  readonly service: string;
  /** Why it does not answer. */
  readonly problem?: string;
  /** Waiting will not help: it refuses the login, or its image has no client. */
  readonly isRefused?: boolean;
  /** A comparison needs it to run on the baseline. */
  readonly isNeeded?: boolean;
  /** Only an inventory has it. */
  readonly place?: DataPlace;
}

export interface DatabaseContent extends DataPlace {
  readonly tables: number;
}

export interface TableContent extends DataPlace {
  readonly rows: number;
}

export interface DataLoss extends DataPlace {
  /**
   * `removed`: the table or column is gone. `changed`: rows without a primary key were deleted or overwritten. `reset`:
   * the sequence of a column will give values that rows already have.
   */
  readonly change: 'deleted' | 'removed' | 'overwritten' | 'changed' | 'reset';
  /** The rows, values or files that are lost. It is 0 if all of them are excused. */
  readonly count: number;
  /** The part of `count` that the one-off services cause alone. The application does not excuse it. */
  readonly scripted?: number;
  /** The serving release has deleted or overwritten this many too. They are not in `count`. */
  readonly excused: number;
  /** The rows of the table, or the files of the volume, before the release. */
  readonly total: number;
  /** Some paths of files. */
  readonly examples?: readonly string[];
  /** A new database that has the tables of `database`, and lacks the data. */
  readonly successor?: string;
}

export interface DataRename extends DataPlace {
  readonly to: string;
}

/** The longest time for which one transaction has kept others from a table, or from an SQLite file. */
export interface TableLock extends DataPlace {
  /** A lock against reads also blocks writes. */
  readonly blocks: 'reads' | 'writes';
  readonly ms: number;
}

/** Something that was not read. */
export interface DataGap extends DataPlace {
  readonly cause: 'error' | 'timeout';
  readonly problem: string;
  /** Only an inventory says this: the data itself has caused the error, and no permission or missing program. */
  readonly isDamage?: boolean;
}

/** Each step fills the lists that concern it. */
export interface DataReport {
  readonly volumes: readonly VolumeContent[];
  readonly servers: readonly ServerState[];
  readonly databases: readonly DatabaseContent[];
  readonly tables: readonly TableContent[];
  readonly losses: readonly DataLoss[];
  readonly renames: readonly DataRename[];
  readonly locks: readonly TableLock[];
  readonly gaps: readonly DataGap[];
}

export type DataEvent =
  | { readonly kind: 'progress'; readonly text: string }
  | { readonly kind: 'done'; readonly report: DataReport }
  | { readonly kind: 'failed'; readonly message: string };

export function joinedReports(parts: readonly Partial<DataReport>[]): DataReport {
  return {
    volumes: parts.flatMap(({ volumes = [] }) => volumes),
    servers: parts.flatMap(({ servers = [] }) => servers),
    databases: parts.flatMap(({ databases = [] }) => databases),
    tables: parts.flatMap(({ tables = [] }) => tables),
    losses: parts.flatMap(({ losses = [] }) => losses),
    renames: parts.flatMap(({ renames = [] }) => renames),
    locks: parts.flatMap(({ locks = [] }) => locks),
    gaps: parts.flatMap(({ gaps = [] }) => gaps),
  };
}
