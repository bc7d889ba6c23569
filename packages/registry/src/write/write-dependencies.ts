import type { Kind } from '@berth/api';
import type { Store } from '@berth/store';
import type { KeyedMutex, World } from '@berth/world';
import type { Admission } from '../admission/admission.ts';
import type { DynamicAdmission } from '../admission/dynamic-admission.ts';
import type { ObjectName } from '../contract/stored-object.ts';
import type { LargeObjectScheduler } from './large-object-scheduler.ts';
import type { WriteWindow } from './write-window.ts';

/** The dependencies of every write. */
export interface WriteDependencies {
  readonly store: Store;
  readonly world: World;
  readonly admission: Admission;
  /** Absent if webhooks and policies are skipped. */
  readonly dynamicAdmission?: DynamicAdmission | undefined;
  /** Yields between the steps of large client objects. */
  readonly steps: LargeObjectScheduler;
  /** Serializes writers that conflicted on one key, so that they do not keep invalidating each other's reads. */
  readonly locks: KeyedMutex;
  readonly window: WriteWindow;
}

/** The group and resource, as errors name them. */
export function groupResource(kind: Kind): { readonly group: string; readonly resource: string } {
  return { group: kind.group, resource: kind.plural };
}

/** The owner string that is stored in an allocation. */
export function ownerText({ namespace, name }: ObjectName, uid: string | undefined): string {
  return JSON.stringify({ namespace, name, uid });
}
