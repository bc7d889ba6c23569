import {
  compareQuantities,
  forbidden,
  type PodSpec,
  parseQuantity,
  type RuntimeClass,
  resources,
  runtimeScheduling,
} from '@berth/api';
import { decodeStored } from '../contract/stored-object.ts';
import { storageKey } from '../stored/resource-key.ts';
import type { AdmissionStep } from './admission-step.ts';

type Amounts = Readonly<Record<string, string>>;

/** Applies the overhead, node selector and tolerations of a pod's RuntimeClass. */
export const runtimeClasses: AdmissionStep = {
  name: 'runtime-class',
  appliesTo: ({ resource }, operation) => resource === resources.pods.resource && operation === 'create',
  async complete(draft, { additionalOps: { reader }, name }) {
    const spec = draft['spec'] as PodSpec;
    const reject = (why: string) => forbidden({ group: '', resource: 'pods' }, name.name, why);
    const requested = spec.runtimeClassName ?? '';
    if (requested === '') {
      if (hasAmounts(spec.overhead))
        throw reject('pod rejected: Pod Overhead set without corresponding RuntimeClass defined Overhead');
      return;
    }
    const kv = await reader.get(storageKey(resources.runtimeClasses, { name: requested }));
    if (kv === undefined) throw reject(`pod rejected: RuntimeClass "${requested}" not found`);
    const { overhead, scheduling = {} } = decodeStored<RuntimeClass>(kv);
    if (hasAmounts(spec.overhead) && !sameAmounts(spec.overhead, overhead?.podFixed))
      throw reject("pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead");
    const conflict = selectorConflict(spec.nodeSelector, scheduling.nodeSelector);
    if (conflict !== undefined) throw reject(conflict);
    draft['spec'] = {
      ...spec,
      ...(overhead?.podFixed === undefined ? {} : { overhead: overhead.podFixed }),
      ...runtimeScheduling(spec, scheduling),
    };
  },
};

function hasAmounts(amounts: Amounts | undefined): amounts is Amounts {
  return Object.keys(amounts ?? {}).length > 0;
}

function sameAmounts(one: Amounts, other: Amounts = {}): boolean {
  const names = new Set([...Object.keys(one), ...Object.keys(other)]);
  return [...names].every((name) => {
    const [left, right] = [one[name], other[name]];
    return (
      left !== undefined && right !== undefined && compareQuantities(parseQuantity(left), parseQuantity(right)) === 0
    );
  });
}

function selectorConflict(own: Amounts = {}, wanted: Amounts = {}): string | undefined {
  const found = Object.entries(wanted).find(([key, value]) => own[key] !== undefined && own[key] !== value);
  if (found === undefined) return undefined;
  const [key, value] = found;
  return `conflict: runtimeClass.scheduling.nodeSelector[${key}] = ${value}; pod.spec.nodeSelector[${key}] = ${own[key]}`;
}
