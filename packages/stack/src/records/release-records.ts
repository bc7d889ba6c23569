import { base64Decode, base64Encode, resources, type Secret } from '@berth/api';
import { loadedImagesOf, releaseSecretType } from '@berth/api/images';
import { pathOf } from '@berth/client/basics';
import { templateOf } from '@berth/compose';
import type { Codec, DeployContext } from '../cluster/deploy-context.ts';
import { beginRemoval, created, objectsOf, resourceOf, type StackObject } from '../cluster/stack-objects.ts';
import { isWorkload, type ReleaseContent } from './release-content.ts';
import type { GitCommit, ReleaseInputs, ReleaseOrigin } from './release-inputs.ts';

/** Records lack the stack's own label, because a deploy with 0.3.0 would prune them. */
const releaseLabel = 'berth.dev/release-of';
/** The format of the key `plan`. The key `release` only ever gains fields. */
const planFormat = '1';

export type StackAccess = Pick<DeployContext, 'client' | 'codec' | 'namespace' | 'stack'>;

/** What the deploying program knows of a release. */
export interface ReleaseDetails {
  /** The Git commit of the Compose file, with the suffix `-dirty` if there were uncommitted changes. */
  readonly commit?: string | undefined;
  /** The last commit that was deployed with this content. */
  readonly git?: GitCommit | undefined;
  /** Absent for rollbacks, and for releases of 0.5.0 and of the dashboard. */
  readonly origin?: ReleaseOrigin | undefined;
  /** The findings that its author has accepted, as `CODE:SUBJECT`. */
  readonly accepted?: readonly string[] | undefined;
  /** Absent for releases of 0.4.0 and of the dashboard. */
  readonly inputs?: ReleaseInputs | undefined;
  /** The version of the stored settings. Absent without any, and for a deploy by the command of 0.5.0. */
  readonly settingsVersion?: number | undefined;
  /** The rehearsal that it has passed, and whether the earlier code ran on its data there. */
  readonly rehearsal?: { readonly copy: string; readonly rollback?: 'works' | 'fails' } | undefined;
  /** The backup whose data the release has restored. */
  readonly restoreOf?: string | undefined;
  /** The release that the cluster has withdrawn with this rollback, because its requests failed. */
  readonly withdraws?: number | undefined;
  /** The volume into which the release has imported data. */
  readonly importInto?: string | undefined;
  /** The stack whose prepared data the release has taken, as `NAMESPACE/NAME`. */
  readonly refillOf?: string | undefined;
  /** The new images of watched tags that it deploys, as `TAG@DIGEST`. */
  readonly imageUpdates?: readonly string[] | undefined;
  /** By claim, the VolumeSnapshots that were taken before the release. */
  readonly snapshots?: Readonly<Record<string, string>> | undefined;
  /** Its file turns the snapshots off, also for the rollbacks from it and to it. */
  readonly skipsSnapshots?: true;
}

/** What the next review needs to know of the earlier acceptances. */
export interface RememberedAcceptances {
  /** Those of states that last, such as a public port. */
  readonly lasting?: readonly string[] | undefined;
  /** The entries of `x-berth-accept` that have accepted their change. */
  readonly spent?: readonly string[] | undefined;
}

export interface ReleaseSummary extends ReleaseDetails, RememberedAcceptances {
  readonly number: number;
  /** `superseded`: the next release began before this one was seen to serve or fail. */
  readonly result: 'pending' | 'served' | 'failed' | 'superseded';
  /** The server refused one of its objects, or a host gave only errors, so it has failed even if its workloads serve. */
  readonly isIncomplete?: true;
  /** A later release `withdraws` it. `stackReleases` sets this. */
  readonly isWithdrawn?: true;
  /** The UID of the StackRelease that alone decides its result. A success removes it. */
  readonly operation?: string | undefined;
  /** If it has not succeeded: the hosts and paths that had to answer, which the next release must bring back. */
  readonly hosts?: readonly string[] | undefined;
  /** Those of them that had to lead to a page. */
  readonly pages?: readonly string[] | undefined;
  /** The user and time are unknown for a release that was found running. */
  readonly user?: string | undefined;
  readonly time?: string;
  /** The release that first had the content to which this one returned. */
  readonly rollbackOf?: number;
  /** For each image name, the `imageID` that its containers reported. Empty if none has. */
  readonly images: Readonly<Record<string, string>>;
  /** The workloads that run to completion. */
  readonly oneOff: readonly string[];
  /** The `contentKey` of each config and secret version that the release mounts. */
  readonly versions: readonly string[];
}

export interface Release extends ReleaseSummary {
  /** The UID of its Secret. */
  readonly uid: string;
  /** Undefined if the plan is damaged, or has a later format. */
  readonly content: ReleaseContent | undefined;
}

export const encodeText = (text: string): string => base64Encode(new TextEncoder().encode(text));
export const decodeText = (data = ''): string => new TextDecoder().decode(base64Decode(data));
export const recordName = (stack: string, number: number): string => `${stack}.release.${number}`;

export function secretPath({ namespace }: StackAccess, name?: string): string {
  return pathOf(resourceOf(resources.secrets), namespace, name);
}

export function releaseSelector(stack: string): string {
  return `${releaseLabel}=${stack}`;
}

function recordsOf(context: StackAccess): Promise<readonly (StackObject & Secret)[]> {
  return objectsOf(context, resources.secrets, releaseSelector(context.stack));
}

/** The releases as they are stored, oldest first. A Secret without a readable summary is left out. */
export async function storedReleases(context: StackAccess): Promise<readonly Release[]> {
  return await releasesIn(context, await recordsOf(context));
}

/** The releases of the stack among these Secrets, which may be those of a backup. */
export async function releasesIn(context: StackAccess, secrets: readonly Secret[]): Promise<readonly Release[]> {
  const releases: Release[] = [];
  for (const { data = {}, metadata } of secrets) {
    const summary = summaryIn(data['release']);
    if (summary === undefined || metadata.name !== recordName(context.stack, summary.number)) continue;
    const isKnown = decodeText(data['format']) === planFormat;
    const content = isKnown ? await decompressed(context, data['plan']).catch(() => undefined) : undefined;
    releases.push({ ...summary, uid: metadata.uid ?? '', content });
  }
  return releases.sort((one, other) => one.number - other.number);
}

function summaryIn(data: string | undefined): ReleaseSummary | undefined {
  try {
    return { images: {}, oneOff: [], versions: [], ...JSON.parse(decodeText(data)) };
  } catch {
    return undefined;
  }
}

async function decompressed({ codec = streamCodec }: StackAccess, data = ''): Promise<ReleaseContent> {
  return JSON.parse(await codec.decompress(base64Decode(data))) as ReleaseContent;
}

export const streamCodec: Codec = {
  async compress(text) {
    const stream = new Blob([text]).stream().pipeThrough(new CompressionStream('gzip'));
    return new Uint8Array(await (await blobOf(stream)).arrayBuffer());
  },
  async decompress(bytes) {
    return await (await blobOf(new Blob([bytes.slice()]).stream().pipeThrough(new DecompressionStream('gzip')))).text();
  },
};

/** A `Response` could do this, but makes Node.js load its whole client for `fetch`. */
async function blobOf(stream: ReadableStream): Promise<Blob> {
  const chunks: Uint8Array<ArrayBuffer>[] = [];
  await stream.pipeTo(new WritableStream({ write: (chunk) => void chunks.push(chunk) }));
  return new Blob(chunks);
}

/** If another deploy has taken the number, the release gets the next free one. */
export async function createRecord(
  context: StackAccess,
  summary: ReleaseSummary,
  content: ReleaseContent,
): Promise<Release> {
  const { client, codec = streamCodec, namespace, stack } = context;
  const images = content.objects.filter(isWorkload).flatMap((each) => loadedImagesOf(namespace, templateOf(each)));
  const body: Secret = {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: recordName(stack, summary.number), labels: { [releaseLabel]: stack } },
    type: releaseSecretType,
    data: {
      format: encodeText(planFormat),
      release: encodeText(JSON.stringify(summary)),
      images: encodeText([...new Set(images)].join('\n')),
      plan: base64Encode(await codec.compress(JSON.stringify(content))),
    },
  };
  const stored = await created<StackObject>(client, { path: secretPath(context), body });
  if (stored === undefined) return await createRecord(context, { ...summary, number: summary.number + 1 }, content);
  return { ...summary, uid: stored.metadata.uid, content };
}

export function summaryOf({ content: _content, uid: _uid, ...summary }: Release): ReleaseSummary {
  return summary;
}

export async function updateRecord(context: StackAccess, release: Release): Promise<void> {
  await context.client.json({
    method: 'PATCH',
    path: secretPath(context, recordName(context.stack, release.number)),
    contentType: 'application/merge-patch+json',
    body: { data: { release: encodeText(JSON.stringify(summaryOf(release))) } },
  });
}

/** Gives a release another form of the same objects. */
export async function replaceContent(context: StackAccess, release: Release, content: ReleaseContent): Promise<void> {
  const summary = { ...summaryOf(release), versions: [...new Set(Object.values(content.dataFrom))] };
  const plan = await (context.codec ?? streamCodec).compress(JSON.stringify(content));
  await context.client.json({
    method: 'PATCH',
    path: secretPath(context, recordName(context.stack, release.number)),
    contentType: 'application/merge-patch+json',
    body: { data: { release: encodeText(JSON.stringify(summary)), plan: base64Encode(plan) } },
  });
}

export async function removeRecord(context: StackAccess, { number, uid }: Release): Promise<void> {
  await beginRemoval(context.client, secretPath(context, recordName(context.stack, number)), {
    preconditions: { uid },
  });
}

/** Deletes all records of the stack, also damaged ones. */
export async function removeReleases(context: StackAccess): Promise<void> {
  for (const { metadata } of await recordsOf(context))
    await beginRemoval(context.client, secretPath(context, metadata.name));
}
