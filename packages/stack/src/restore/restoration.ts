import type { ComparedObject } from '@berth/api/backup';
import type { Restoration, RestoreClient, Target } from '@berth/client';
import { pathOf, qualifiedName } from '@berth/client/basics';
import type { DeployContext } from '../cluster/deploy-context.ts';

/** What a restore needs of the command or the leader to write objects. */
export interface RestoreWriter extends Pick<DeployContext, 'terminal'> {
  readonly client: RestoreClient;
  uuid(): string;
  /** In hexadecimal digits. */
  sha256(text: string): string;
}

export interface PastObject {
  readonly target: Target;
  readonly past: ComparedObject;
}

/** A restoration with the resource and name by which commands print its object. */
export interface TargetRestoration extends Restoration {
  readonly target: Target;
  /** The object as an interrupted restore has left it. Only the steps after its creation remain. */
  readonly created?: ComparedObject;
}

export function titleOf({ name, resource }: Target): string {
  return `${qualifiedName(resource)}/${name}`;
}

export function objectPath({ name, namespace, resource }: Target): string {
  return pathOf(resource, namespace, name);
}
