import { ApiError, resources, type Stored } from '@berth/api';
import { isWatching, type StackRelease, type TrafficWatch } from '@berth/api/stack';
import type { ObjectCache } from '@berth/registry';
import { watchTraffic } from '@berth/stack';
import { codec } from './release-work.ts';
import type { StackTask, StackWork } from './stack-task.ts';

const { stackReleases } = resources;
const silent = { line: () => undefined, error: () => undefined };

function releasesOf(cache: ObjectCache, { metadata, spec: { stack } }: StackRelease): readonly Stored<StackRelease>[] {
  const all = cache.of(stackReleases).list(metadata.namespace);
  return all.filter(({ spec }) => spec.stack === stack);
}

/** The finished releases whose requests are watched. They do not hold the turn of their stack. */
export function trafficWork(cache: ObjectCache, namespace: string): readonly StackWork[] {
  return cache
    .of(stackReleases)
    .list(namespace)
    .filter(({ status }) => isWatching(status?.traffic))
    .map((release) => {
      const { metadata } = release;
      const states = releasesOf(cache, release).map((each) => `${each.metadata.uid} ${each.status?.phase}`);
      const run = (task: StackTask) => continueWatch(task, metadata);
      return { name: 'stackReleases', key: `${metadata.uid} traffic`, state: states.sort().join(), run };
    });
}

async function continueWatch(task: StackTask, metadata: Stored<StackRelease>['metadata']): Promise<void> {
  const { cache, registry } = task.options;
  const { name, namespace = '', uid } = metadata;
  const release = cache.of(stackReleases).get(`${namespace}/${name}`);
  const traffic = release?.status?.traffic;
  if (release?.metadata.uid !== uid || traffic === undefined || !isWatching(traffic)) return;
  using client = task.accessAs(release.spec.author, namespace);
  const save = async (next: TrafficWatch): Promise<void> => {
    task.signal.throwIfAborted();
    const change = (stored: Stored<StackRelease>): StackRelease => {
      if (stored.metadata.uid !== uid || !isWatching(stored.status?.traffic))
        throw new ApiError('Conflict', `the watch of the release ${name} has ended`);
      return { ...stored, status: { ...stored.status, traffic: next } };
    };
    await registry.modify(stackReleases, metadata, 'status', change, task.context);
  };
  const ports = {
    context: { client, codec, namespace, stack: release.spec.stack, terminal: silent, world: task.world },
    releases: () => releasesOf(cache, release),
    save,
    untilChange: (limitMs: number) => task.untilChange(limitMs),
  };
  await watchTraffic(ports, release, traffic);
}
