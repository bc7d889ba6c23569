import { lookup } from 'node:dns/promises';
import {
  type ApiObject,
  isFinalPhase,
  isStopped,
  type PersistentVolumeClaim,
  type Pod,
  podClaims,
  type RoleBinding,
  valuesAtFields,
  volumePlacementOf,
} from '@berth/api';
import {
  awaitsRestore,
  type BackupTarget,
  restoreErrorAnnotation,
  restoreFromAnnotation,
  restoreProgressAnnotation,
  restoreSourceOf,
} from '@berth/api/backup';
import { found } from '@berth/client';
import { shellWord } from '@berth/compose';
import { messageOf } from '@berth/world';
import { backupApi, isTrialRestore } from '../backup/targets.ts';
import { stackBindingPrefix } from '../client/access-value.ts';
import type { ApiClient } from '../client/api-client.ts';
import { typed } from '../installation.ts';
import { itemsOf } from '../volume/volume-access.ts';
import { stackCommandOf } from './former-cluster.ts';
import type { Addition } from './machine-addition.ts';

const pollIntervalMs = 1_000;

/** Waits for the data, and prints what remains to be done. Exit code 1 if a pod still waits for its data. */
export async function finishRestore(
  addition: Addition,
  client: ApiClient,
  contextLines: readonly string[],
): Promise<number> {
  const { steps, terminal } = addition;
  const failure = await steps
    .run('the saved volumes are restored', async (progress) => {
      await untilFilled(addition, client, progress);
      await placeUnusedClaims(client);
      return await untilFilled(addition, client, progress);
    })
    .catch(messageOf);
  if (failure !== undefined) terminal.error(failure);
  const waiting = (await waitingClaims(client)).filter(({ isUsed }) => !isUsed).map(({ name }) => name);
  if (waiting.length > 0)
    terminal.line(`These claims get their data when their first pod starts: ${waiting.join(', ')}.`);
  terminal.line(
    (await isTrialRestore(client))
      ? `This is a trial, in which no service runs. To let it replace the original, switch that off, and run "${typed.berth} backup target enable" first.`
      : 'Delete the former machines, or keep them switched off: they would back up outdated data to the same target.',
  );
  for (const line of [...contextLines, ...(await remainingCommands(client)), ...(await dnsLines(addition, client))])
    terminal.line(line);
  return failure === undefined ? 0 : 1;
}

const selectedNodeAnnotation = 'volume.kubernetes.io/selected-node';

/**
 * Gives the claims without a pod to the only node. The volume of a removed service never gets a pod, and every backup
 * would be partial without its data.
 */
async function placeUnusedClaims(client: ApiClient): Promise<void> {
  const [node, ...others] = await itemsOf<ApiObject>(client, '/api/v1/nodes');
  if (node === undefined || others.length > 0) return;
  for (const { claim, isUsed } of await waitingClaims(client)) {
    const { annotations = {}, name, namespace } = claim.metadata;
    const { requirements = [] } =
      volumePlacementOf(claim) ?? restoreSourceOf(annotations[restoreFromAnnotation])?.needs ?? {};
    if (isUsed || requirements.length > 0) continue;
    await client.json({
      method: 'PATCH',
      path: `/api/v1/namespaces/${namespace}/persistentvolumeclaims/${name}`,
      contentType: 'application/merge-patch+json',
      body: { metadata: { annotations: { [selectedNodeAnnotation]: node.metadata.name } } },
    });
  }
}

interface WaitingClaim {
  readonly claim: PersistentVolumeClaim;
  /** With its namespace. */
  readonly name: string;
  /** It has a pod or a node. */
  readonly isUsed: boolean;
  readonly state: string;
}

async function waitingClaims(client: ApiClient): Promise<readonly WaitingClaim[]> {
  // No pod of a trial gets a node.
  const used = ((await isTrialRestore(client)) ? [] : await itemsOf<Pod>(client, '/api/v1/pods'))
    .filter(({ status }) => !isFinalPhase(status?.phase))
    .flatMap((pod) => podClaims(pod).map(({ name }) => `${pod.metadata.namespace}/${name}`));
  const claims = await itemsOf<PersistentVolumeClaim>(client, '/api/v1/persistentvolumeclaims');
  return claims.flatMap((claim) => {
    const { annotations = {}, name: own, namespace } = claim.metadata;
    const name = `${namespace}/${own}`;
    const state = annotations[restoreErrorAnnotation] ?? annotations[restoreProgressAnnotation] ?? 'waiting';
    const isUsed = used.includes(name) || annotations[selectedNodeAnnotation] !== undefined;
    return awaitsRestore(claim) ? { claim, name, isUsed, state } : [];
  });
}

/** A large volume can take hours, so the time limit applies to a period without progress. */
async function untilFilled(
  { flags, world }: Addition,
  client: ApiClient,
  progress: (note: string) => void,
): Promise<undefined> {
  const seen = new Set<string>();
  for (let changedMs = world.clock.monotonicMs(); ; await world.timers.sleep(pollIntervalMs)) {
    const claims = (await waitingClaims(client)).filter(({ isUsed }) => isUsed);
    const text = claims.map(({ name, state }) => `${name}: ${state}`).join('; ');
    progress(text);
    if (claims.length === 0) return;
    if (!seen.has(text)) changedMs = world.clock.monotonicMs();
    seen.add(text);
    if (world.clock.monotonicMs() - changedMs > flags.timeout * 1_000)
      throw new Error(
        `no progress for ${flags.timeout} s (${text}). The cluster keeps trying: see "${typed.berth} status", and repeat this command to wait again`,
      );
  }
}

async function remainingCommands(client: ApiClient): Promise<readonly string[]> {
  const workloads = await itemsOf<ApiObject>(client, '/apis/apps/v1/deployments');
  const starts = workloads.filter(isStopped).flatMap(({ metadata }) => stackCommandOf('start', metadata) ?? []);
  const targets = await itemsOf<BackupTarget>(client, `${backupApi}/backuptargets`);
  const enabling = targets
    .filter(({ spec }) => spec.readOnly === true)
    .map(
      ({ metadata: { name } }) => `${typed.berth} backup target enable${name === 'default' ? '' : ` --name ${name}`}`,
    );
  const users = (await stackAccessArguments(client)).map((words) => words.map(shellWord).join(' '));
  return [
    ...[...new Set(starts)].map((command) => `  ${command}    # it was stopped at the time of the backup`),
    ...enabling.map((command) => `  ${command}    # allows backups again; omit it in a rehearsal`),
    ...users.map((words) => `  ${typed.berth} user add ${words}    # the earlier BERTH_ACCESS no longer works`),
    `  ${typed.berth} status`,
  ];
}

/** For each user with access to stacks, the arguments of `berth user add` that give that access again. */
async function stackAccessArguments(client: ApiClient): Promise<readonly (readonly string[])[]> {
  const bindings = await itemsOf<RoleBinding>(client, '/apis/rbac.authorization.k8s.io/v1/rolebindings');
  const own = bindings.filter(({ metadata }) => metadata.name?.startsWith(stackBindingPrefix));
  const byUser = Map.groupBy(own, ({ metadata }) => metadata.name?.slice(stackBindingPrefix.length) ?? '');
  const flagsOf = ({ metadata: { namespace = '' }, roleRef }: RoleBinding): readonly string[] => [
    roleRef.name === 'edit' ? '--deploy' : '--read',
    namespace,
  ];
  return [...byUser].map(([user, all]) => [user, ...all.flatMap(flagsOf)]);
}

async function dnsLines({ host, machine }: Addition, client: ApiClient): Promise<readonly string[]> {
  const valuesIn = async (path: string, field: string): Promise<readonly unknown[]> =>
    ((await found<{ readonly items: readonly ApiObject[] }>(client, path))?.items ?? []).flatMap((object) =>
      valuesAtFields(object, field).flat(),
    );
  const rules = (await valuesIn('/apis/networking.k8s.io/v1/ingresses', 'spec.rules')) as readonly { host?: string }[];
  const routed = await valuesIn('/apis/gateway.networking.k8s.io/v1/httproutes', 'spec.hostnames');
  const names = [...new Set([...rules.flatMap((rule) => rule.host ?? []), ...routed.map(String)])].toSorted();
  // Behind NAT, the address at which SSH reaches the machine is the public one.
  const address = await lookup(await host.hostName(), 4).then(
    (resolved) => resolved.address,
    () => machine.address,
  );
  if (names.length === 0)
    return [`No route has a host name. Point the DNS records of the former machines to ${address}.`];
  const width = Math.max(...names.map(({ length }) => length));
  return [
    `Change these DNS records, and remove or change their AAAA records. If ${address} is not the public address, use that instead:`,
    ...names.map((name) => `  ${name.padEnd(width)}  A  ${address}`),
  ];
}
