import type { ApiObject, Secret } from '@berth/api';
import type { EntranceSpec } from '@berth/api/ingress';

export interface PlacedObject {
  /** `FILE:LINE:COLUMN`, or the name of the cluster. */
  readonly place: string;
  readonly object: ApiObject;
}

/** A router of Traefik's labels or files. */
export interface RouterInput {
  readonly place: string;
  readonly name: string;
  /** Empty for a router of a file. */
  readonly namespace: string;
  readonly outcome: 'converted' | 'refused' | 'unneeded';
  /** The names of the Ingresses among the objects that the converter made for it. */
  readonly ingresses: readonly string[];
  readonly differences: readonly string[];
  readonly isEnabled: boolean;
  readonly redirectsAll?: true;
}

/** Traefik's static configuration, by keys such as `entrypoints.web.address`. */
export type TraefikSettings = ReadonlyMap<string, string>;

export interface TraefikInput {
  /** Undefined if the static configuration is not among the inputs. */
  readonly place: string | undefined;
  readonly settings: TraefikSettings;
  readonly ports: readonly {
    readonly target: number;
    readonly published?: number | undefined;
    readonly hostIp: string;
  }[];
  readonly tlsOptions: readonly { readonly name: string; readonly options: readonly string[] }[];
}

export interface Note {
  readonly place: string;
  readonly message: string;
}

export interface MigrationInput {
  /** Each has a namespace, if its kind needs one. */
  readonly objects: readonly PlacedObject[];
  readonly routers: readonly RouterInput[];
  /** The Traefik of the Compose files. */
  readonly traefik: TraefikInput;
  /** Converted from Traefik's files and from its own labels, with their Secrets. */
  readonly middlewares: readonly ApiObject[];
  /** The objects are all that a cluster has, so a missing Service does not exist. */
  readonly hasAllServices: boolean;
  /** `unknown` means that the Secret is assumed to exist. */
  readSecret(key: string): Promise<Secret | 'missing' | 'unknown'>;
  readonly nowMs: number;
}

export type Verdict = 'same' | 'differs' | 'refused';

export interface RouteVerdict {
  readonly verdict: Verdict;
  readonly kind: string;
  /** `NAMESPACE/NAME`, where the namespace of a router is its stack. */
  readonly name: string;
  readonly place: string;
  /** Each has the form `problem; remedy`. */
  readonly differences: readonly string[];
  /** Warnings that make no difference. */
  readonly notes?: readonly string[];
}

/** A difference for all routes of a controller. */
export interface ControllerDifference {
  readonly message: string;
  /** The settings of an Entrance that remove it. */
  readonly entrance?: EntranceSpec;
  /** What to do without such settings, or besides them. */
  readonly remedy?: string;
  /** While it remains, the routes admit requests that the controller denies. */
  readonly protects?: true;
}

export interface PreviousController {
  readonly name: string;
  /** Where its settings are. Undefined if they are not among the inputs. */
  readonly place: string | undefined;
  readonly differences: readonly ControllerDifference[];
  readonly assumptions: readonly string[];
}

export interface CommonDifference {
  readonly controller: string;
  readonly entrance: string;
  readonly message: string;
  readonly remedy: string;
  /** The manifests of `setup` remove it. */
  readonly isRemoved: boolean;
}

export interface MigrationReport {
  readonly assumptions: readonly string[];
  readonly common: readonly CommonDifference[];
  /** What to create in Berth before the routes. The verdicts assume it. It has no Secret. */
  readonly setup: readonly ApiObject[];
  readonly routes: readonly RouteVerdict[];
  /** Routers that have no purpose without Traefik, and objects that `setup` replaces. */
  readonly unneeded: readonly Note[];
  /** They carry routes or protection, and have no effect in Berth. */
  readonly ignored: readonly Note[];
  readonly notChecked: readonly Note[];
}
