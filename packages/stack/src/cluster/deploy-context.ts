import type { ImageInspection, InspectedImage, IsLiteral, JsonClient } from '@berth/api';
import type { ClusterFacts, OtherProfiles, Stack } from '@berth/compose';

/** A stack's name and namespace, and the ports through which it is deployed. */
export interface DeployContext {
  readonly client: JsonClient;
  /** `line` reports a change, and `error` a warning. `detail` reports a write that a summary of the plan has announced. */
  readonly terminal: { line(text: string): void; error(text: string): void; detail?(text: string): void };
  readonly world: {
    readonly clock: { wallMs(): number };
    readonly timers: { sleep(ms: number): Promise<void> };
    readonly random: { uuid(): string };
  };
  readonly stack: string;
  readonly namespace: string;
  /** Default: the streams of the platform. */
  readonly codec?: Codec | undefined;
}

export function printDetail({ terminal }: Pick<DeployContext, 'terminal'>, text: string): void {
  if (terminal.detail === undefined) terminal.line(text);
  else terminal.detail(text);
}

/** Compresses with gzip. A server limits the size of what a user has compressed. */
export interface Codec {
  compress(text: string): Promise<Uint8Array>;
  decompress(bytes: Uint8Array): Promise<string>;
  /** In hexadecimal. Default: that of the platform. */
  sha256?(bytes: Uint8Array): string;
}

/** A stack as its files alone describe it. */
export interface ReadStack extends Stack {
  /** Converts the stack again for a cluster. Reports any errors and returns undefined in that case. */
  convertFor(cluster: ClusterFacts): Stack | undefined;
  /** Without it, a diff masks all variables and commands. */
  readonly isLiteral?: IsLiteral;
  readonly hasStoredSettings?: boolean;
  /** `withOtherProfiles` adds these services. */
  readonly otherProfiles?: OtherProfiles;
  /** The stack without these services of other profiles, and without those that depend on them. */
  readonly without?: ((services: readonly string[]) => ReadStack) | undefined;
}

/** An entry of Docker's `config.json`. */
export interface Login {
  /** base64 of `username:password`. */
  readonly auth?: string;
  readonly identitytoken?: string;
}

/** The steps of a deploy that differ between the `berth` command and the dashboard. */
export interface DeployingProgram {
  /** Undefined when the node does not have the image. `timeoutMs` is given if the node is asked to pull it. */
  inspectImage(node: string, inspection: ImageInspection, timeoutMs?: number): Promise<InspectedImage | undefined>;
  /** The image in this machine's engine. Absent unless all nodes use that engine. */
  localImage?(name: string): Promise<InspectedImage | undefined>;
  /** The user's own credentials for these registries, by server. */
  logins?(registries: ReadonlySet<string>): Promise<readonly (readonly [string, Login])[]>;
}
