import type { Namespace } from '../core/v1/namespace.ts';
import { isFields, isText } from '../meta/json-annotation.ts';
import { recordedState } from '../text/recorded-state.ts';

/** On a Namespace, with the value `true`: no packet and no DNS query leaves it. Only servers write it. */
export const sealAnnotation = 'berth.dev/sealed';
/** On a sealed Namespace: a `CopySource` as JSON. Only servers write it. */
export const copyOfAnnotation = 'berth.dev/copy-of';

/** The StackCopy that owns a namespace. */
export interface CopySource {
  readonly namespace: string;
  readonly namespaceUid: string;
  readonly name: string;
  readonly uid: string;
}

/** Attempts of one service to connect to one destination outside its sealed namespace. */
export interface RefusedConnection {
  /** The label `berth.dev/service` of the pod, or else the pod's name. */
  readonly service: string;
  /** The name that the pod has resolved, or else the address. */
  readonly host: string;
  /** 0 for a protocol without ports. */
  readonly port: number;
  readonly protocol: string;
}

type Marked = Pick<Namespace, 'metadata'> | undefined;

export function isSealed(namespace: Marked): boolean {
  return namespace?.metadata.annotations?.[sealAnnotation] === 'true';
}

export function copySourceOf(namespace: Marked): CopySource | undefined {
  return recordedState(
    isSealed(namespace) ? namespace?.metadata.annotations?.[copyOfAnnotation] : undefined,
    (value): value is CopySource =>
      isFields(value) && ['namespace', 'namespaceUid', 'name', 'uid'].every((field) => isText(value[field])),
  );
}

export function isCopyNamespace(namespace: Marked): boolean {
  return copySourceOf(namespace) !== undefined;
}
