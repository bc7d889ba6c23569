import type { PersistentVolumeClaim, PodSpec } from '@berth/api';
import { type Restore, restoreSourceOf } from '@berth/api/backup';
import { noneIfForbidden } from '@berth/api/basics';
import { volumeNameAnnotation } from '@berth/api/stack';
import { restoresPath } from '@berth/client';
import { applyObject, claimsIn, finding, manifestOf, podSpecsOf, type StackPlan, type StackReview } from '@berth/stack';
import { canAsk } from '../terminal/confirmation.ts';
import type { DockerVolume } from '../volume/docker-volumes.ts';
import { dockerSource } from '../volume/import-sources.ts';
import { claimPath, ifStatus, itemsOf } from '../volume/volume-access.ts';
import { importInto } from '../volume/volume-import.ts';
import { listClaims, showingVolumes } from '../volume/volume-names.ts';
import type { StackContext } from './stack-context.ts';

type OfferedPlan = Pick<StackPlan, 'composeVolumeNames' | 'expected' | 'members' | 'shared'>;

interface Offer {
  readonly claim: string;
  readonly volume: string;
}

/** The volume that Compose has made for the project, or else for `docker compose -p STACK`. */
function matchingVolume(
  dockerName: string,
  composeNames: readonly string[],
  volumes: readonly DockerVolume[],
): string | undefined {
  return [...composeNames, dockerName].find((name) => volumes.some((volume) => volume.name === name));
}

async function offersOf(
  context: StackContext,
  plan: OfferedPlan,
): Promise<{ readonly empty: readonly PersistentVolumeClaim[]; readonly offers: readonly Offer[] }> {
  const { dockerVolumes } = context;
  const empty = dockerVolumes === undefined ? [] : await emptyClaims(context, plan);
  const volumes = (empty.length === 0 ? undefined : await dockerVolumes?.()) ?? [];
  const composeNames = volumes.length === 0 ? undefined : plan.composeVolumeNames?.();
  const offers = empty.flatMap(({ metadata: { annotations, name = '' } }): readonly Offer[] => {
    const dockerName = externalName(name, plan) ?? annotations?.[volumeNameAnnotation] ?? '';
    const volume = matchingVolume(dockerName, composeNames?.get(dockerName) ?? [], volumes);
    return volume === undefined ? [] : [{ claim: name, volume }];
  });
  return { empty, offers };
}

/** A terminal is asked by `offerImports` instead, which can bring the data along. */
export async function withUnimportedData(
  context: StackContext,
  plan: OfferedPlan,
  review: StackReview,
): Promise<StackReview> {
  const { offers = [] } = canAsk(context.terminal) ? {} : await offersOf(context, plan);
  const findings = offers.map(({ claim, volume }) =>
    finding(
      'unimported-data',
      volume,
      `claim ${claim} would start empty, but this machine has the Docker volume ${volume}`,
      'To import its data first, run this command on a terminal',
    ),
  );
  return { ...review, findings: [...review.findings, ...findings] };
}

/**
 * Fills the new claims of a deploy from the project's Docker volumes, if the user agrees. Without `ask`, it only warns.
 * A failed import rejects, so that no service starts without its data. Returns the number of imports.
 */
export async function offerImports(
  context: StackContext,
  plan: StackPlan,
  ask: ((question: string) => Promise<boolean>) | undefined,
): Promise<number> {
  const { client, namespace, terminal } = context;
  const { empty, offers } = await offersOf(context, plan);
  if (offers.length === 0) return 0;
  const present = terminal.isInteractive ? await listClaims(client, namespace).catch(noneIfForbidden) : [];
  const others = present.filter(({ metadata }) => !empty.some((each) => each.metadata.name === metadata.name));
  return await showingVolumes(terminal, [...empty, ...others], namespace, (shown) =>
    importOffers({ ...context, terminal: shown }, plan, { empty, offers }, ask),
  );
}

async function importOffers(
  context: StackContext,
  plan: StackPlan,
  { empty, offers }: { readonly empty: readonly PersistentVolumeClaim[]; readonly offers: readonly Offer[] },
  ask: ((question: string) => Promise<boolean>) | undefined,
): Promise<number> {
  const { client, namespace, terminal } = context;
  for (const { claim, volume } of ask === undefined ? [] : offers)
    terminal.line(`This machine has the Docker volume ${volume}, which matches the claim ${claim}.`);
  if (!(await ask?.('Import this data before the services start? The Docker volumes stay as they are.'))) {
    warn(context, offers);
    return 0;
  }
  const imports = [];
  for (const { claim, volume } of offers) imports.push({ name: claim, source: await dockerSource(volume) });
  // Another claim of the same pod may name the node.
  for (const claim of empty.filter((each) => plan.shared.includes(each)))
    await applyObject(context, manifestOf(claim), { dryRun: false });
  const specs = podSpecsOf(plan.services.map(({ workload }) => workload));
  for (const { name, source } of imports) {
    const users = specs.filter((spec) => claimsIn(spec).includes(name));
    const placement = { placedWith: users.flatMap(claimsIn), needs: { requirements: users.flatMap(requirementsOf) } };
    await importInto(context, await client.json({ path: claimPath({ name, namespace }) }), source, placement);
  }
  return imports.length;
}

function externalName(claim: string, { expected }: OfferedPlan): string | undefined {
  return expected.find(({ kind, name }) => kind === 'PersistentVolumeClaim' && name === claim)?.dockerName;
}

function requirementsOf({ affinity }: PodSpec) {
  const [term] = affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? [];
  return (term?.matchExpressions ?? []).filter(({ operator }) => operator === 'In' || operator === 'NotIn');
}

function warn({ namespace, stack, terminal }: StackContext, offers: readonly Offer[]): void {
  for (const { claim, volume } of offers)
    terminal.error(
      `Warning: claim ${claim} starts empty, but this machine has the Docker volume ${volume}. To replace the claim's data with it, stop its containers and run "berth volume import ${claim} -n ${namespace} --from-volume ${volume} --yes"`,
    );
  if (offers.length > 1)
    terminal.error(
      `So that no service runs on a part of the data, run "berth stack stop ${stack} -n ${namespace}" before these imports, and "berth stack start ${stack} -n ${namespace}" after them`,
    );
}

/** The claims that no deployed service mounts, and that have no volume or only that of a failed import. */
async function emptyClaims(
  { client, namespace }: StackContext,
  plan: OfferedPlan,
): Promise<readonly PersistentVolumeClaim[]> {
  const mounted = podSpecsOf(plan.members).flatMap(claimsIn);
  const found: PersistentVolumeClaim[] = [];
  const external = plan.expected.map(({ kind, name }) => ({ apiVersion: 'v1', kind, metadata: { name } }));
  for (const claim of [...plan.shared, ...external]) {
    const { name = '' } = claim.metadata;
    if (claim.kind !== 'PersistentVolumeClaim' || mounted.includes(name)) continue;
    const live = await client
      .json<PersistentVolumeClaim>({ path: claimPath({ name, namespace }) })
      .catch(ifStatus(404));
    if (live?.spec?.volumeName === undefined || (await hasOnlyFailedImports(client, live))) found.push(claim);
  }
  return found;
}

async function hasOnlyFailedImports(
  client: StackContext['client'],
  { metadata }: PersistentVolumeClaim,
): Promise<boolean> {
  const restores = await itemsOf<Restore>(client, restoresPath(metadata.namespace ?? ''))
    .catch(ifStatus(404))
    .catch(noneIfForbidden);
  const imports = (restores ?? []).filter(({ spec }) => {
    const source = restoreSourceOf(spec.claims[0]?.source);
    return source?.local?.kind === 'upload' && source.replaces === metadata.uid;
  });
  return (
    imports.length > 0 &&
    imports.every(({ status }) => status?.phase !== 'Completed' && status?.claims?.[0]?.replaced === undefined)
  );
}
