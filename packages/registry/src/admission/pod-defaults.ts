import {
  forbidden,
  type PodSpec,
  type PriorityClass,
  resources,
  type ServiceAccount,
  type Stored,
  systemPriorities,
} from '@berth/api';
import { isRetainedFor, retainedName } from '@berth/api/rollout';
import { decodeStored } from '../contract/stored-object.ts';
import { storageKey, storageRange } from '../stored/resource-key.ts';
import type { ObjectDraft } from '../transaction/object-draft.ts';
import type { StateReader } from '../transaction/state-reader.ts';
import type { AdmissionStep } from './admission-step.ts';
import { isInCopy } from './stack-copies.ts';
import { withTokenVolume } from './token-volume.ts';

const pods = { group: '', resource: 'pods' };
const defaultServiceAccount = 'default';
/** Below any usual PriorityClass, so that every other pod can preempt a copy. */
const copyPriority = -2_000_000_000;

const concernsNewPods: AdmissionStep['appliesTo'] = (kind, operation) =>
  kind.resource === resources.pods.resource && operation === 'create';

/** Sets a pod's priority from its PriorityClass. The pod of a copy has the lowest, whatever it asks for. */
export const podPriority: AdmissionStep = {
  name: 'priority',
  appliesTo: concernsNewPods,
  async complete(draft, request) {
    const { reader } = request.additionalOps;
    const spec = podSpecOf(draft);
    if (await isInCopy(request)) {
      const { priorityClassName: _name, ...rest } = spec;
      draft['spec'] = { ...rest, priority: copyPriority, preemptionPolicy: 'Never' };
      return;
    }
    const name = draft.metadata.name ?? '';
    const requested = spec.priorityClassName ?? '';
    const found = requested === '' ? await defaultClass(reader) : await classNamed(requested, reader);
    if (found === undefined && requested !== '')
      throw forbidden(pods, name, `no PriorityClass with name ${requested} was found`);
    const priority = found?.value ?? 0;
    if (spec.priority !== undefined && spec.priority !== priority)
      throw forbidden(
        pods,
        name,
        `the integer value of priority (${spec.priority}) must not be provided in pod spec; priority admission controller computed ${priority} from the given PriorityClass name`,
      );
    const policy = found?.preemptionPolicy ?? 'PreemptLowerPriority';
    // A pod may give up preemption, but not gain it.
    if (spec.preemptionPolicy !== undefined && spec.preemptionPolicy !== policy && spec.preemptionPolicy !== 'Never')
      throw forbidden(
        pods,
        name,
        `preemptionPolicy is ${JSON.stringify(spec.preemptionPolicy)}, but the PriorityClass specifies ${policy}; remove the field`,
      );
    draft['spec'] = {
      ...spec,
      ...(found === undefined ? {} : { priorityClassName: found.name }),
      priority,
      preemptionPolicy: spec.preemptionPolicy ?? policy,
    };
  },
};

/** Only one class may be the default. */
export const priorityClasses: AdmissionStep = {
  name: 'priority-classes',
  appliesTo: ({ resource }, operation) =>
    resource === resources.priorityClasses.resource && (operation === 'create' || operation === 'update'),
  async admit(draft, { before, additionalOps: { reader }, kind, name: { name } }) {
    if (draft['globalDefault'] !== true || before?.['globalDefault'] === true) return;
    const other = await defaultClass(reader);
    if (other !== undefined)
      throw forbidden(
        { group: kind.group, resource: kind.plural },
        name,
        `PriorityClass ${other.name} is already marked as default. Only one default can exist`,
      );
  },
};

interface FoundClass {
  readonly name: string;
  readonly value: number;
  readonly preemptionPolicy: string | undefined;
}

/** The system PriorityClasses resolve even before their objects have been created. */
async function classNamed(name: string, reader: StateReader): Promise<FoundClass | undefined> {
  const value = systemPriorities[name];
  if (value !== undefined) return { name, value, preemptionPolicy: undefined };
  const kv = await reader.get(storageKey(resources.priorityClasses, { name }));
  return kv === undefined ? undefined : foundClass(decodeStored<PriorityClass>(kv));
}

/** If several classes are marked as default, the one with the lowest value wins. */
async function defaultClass(reader: StateReader): Promise<FoundClass | undefined> {
  const { kvs } = await reader.range(storageRange(resources.priorityClasses));
  const classes = kvs
    .map((kv) => decodeStored<PriorityClass>(kv))
    .filter(({ globalDefault }) => globalDefault === true);
  const [least] = classes.toSorted((left, right) => left.value - right.value);
  return least === undefined ? undefined : foundClass(least);
}

function foundClass({ metadata: { name }, preemptionPolicy, value }: Stored<PriorityClass>): FoundClass {
  return { name, value, preemptionPolicy };
}

/**
 * Sets a pod's ServiceAccount, `default` unless it names another, and mounts its token. A controller creates `default`
 * shortly after the namespace, and pods need not wait for it. Any other account must exist.
 */
export const podServiceAccount: AdmissionStep = {
  name: 'service-account',
  admitsTemplate: true,
  appliesTo: (kind, operation) =>
    kind.resource === resources.pods.resource && (operation === 'create' || operation === 'update'),
  async complete(draft, { operation, reader }) {
    if (operation !== 'create') return;
    const spec = podSpecOf(draft);
    const { namespace = '', name = '', uid = '' } = draft.metadata;
    const account = spec.serviceAccountName ?? spec.serviceAccount ?? defaultServiceAccount;
    const read = async (wanted: string) => {
      const kv = await reader.get(storageKey(resources.serviceAccounts, { namespace, name: wanted }));
      return kv && decodeStored<ServiceAccount>(kv);
    };
    const original = await read(account);
    // No binding names the copy of a deleted account, so the pod starts without the account's rights.
    const copy = original === undefined ? await read(retainedName(account)) : undefined;
    const found = copy !== undefined && isRetainedFor(copy, draft) ? copy : original;
    if (found === undefined && account !== defaultServiceAccount)
      throw forbidden(
        pods,
        name,
        `error looking up service account ${namespace}/${account}: serviceaccount "${account}" not found`,
      );
    const { imagePullSecrets } = found ?? {};
    draft['spec'] = {
      ...withTokenVolume(spec, found, uid),
      serviceAccountName: found?.metadata.name ?? account,
      serviceAccount: found?.metadata.name ?? account,
      ...((spec.imagePullSecrets?.length ?? 0) === 0 && imagePullSecrets !== undefined ? { imagePullSecrets } : {}),
    };
  },
  async admit(draft, { before, reader }) {
    const spec = podSpecOf(draft);
    // In an existing pod, only new ephemeral containers can reference further Secrets.
    if (
      before !== undefined &&
      (before['spec'] as PodSpec).ephemeralContainers?.length === spec.ephemeralContainers?.length
    )
      return;
    const { namespace = '', name = '' } = draft.metadata;
    const kv = await reader.get(
      storageKey(resources.serviceAccounts, { namespace, name: spec.serviceAccountName ?? '' }),
    );
    const problem = kv === undefined ? undefined : unlistedSecret(spec, decodeStored<ServiceAccount>(kv));
    if (problem !== undefined) throw forbidden(pods, name, problem);
  },
};

/** An account with this annotation limits its pods to the Secrets that it lists. */
export const mountableAnnotation = 'kubernetes.io/enforce-mountable-secrets';

function unlistedSecret(
  spec: PodSpec,
  { metadata, secrets = [], imagePullSecrets = [] }: ServiceAccount,
): string | undefined {
  if (!/^(?:1|t|true)$/i.test(metadata.annotations?.[mountableAnnotation] ?? '')) return undefined;
  const containers = [...(spec.initContainers ?? []), ...spec.containers, ...(spec.ephemeralContainers ?? [])];
  const used = [
    ...(spec.volumes ?? []).map(({ secret }) => secret?.secretName),
    ...containers.flatMap(({ env = [], envFrom = [] }) => [
      ...env.map(({ valueFrom }) => valueFrom?.secretKeyRef?.name),
      ...envFrom.map(({ secretRef }) => secretRef?.name),
    ]),
  ];
  const pulledWith = (spec.imagePullSecrets ?? []).map(({ name }) => name);
  const unlisted = (names: readonly (string | undefined)[], listed: readonly { readonly name?: string }[]) =>
    names.find((wanted) => wanted !== undefined && !listed.some(({ name }) => name === wanted));
  const secret = unlisted(used, secrets) ?? unlisted(pulledWith, imagePullSecrets);
  return secret === undefined
    ? undefined
    : `the Secret ${secret} is not allowed because service account ${metadata.name} does not reference it`;
}

function podSpecOf(draft: ObjectDraft): PodSpec {
  return draft['spec'] as PodSpec;
}
