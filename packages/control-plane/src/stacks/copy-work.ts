import { ApiError, resources, type Stored } from '@berth/api';
import { awaitsPlan, copyNamespace, hasVerdict, type StackCopy, type StackCopyStatus } from '@berth/api/stack';
import type { ObjectCache } from '@berth/registry';
import { type ReleaseRequest, runCopy } from '@berth/stack';
import { messageOf } from '@berth/world';
import { claimPlaces, previewCertificates } from '../copies/copy-facts.ts';
import { codec, planOf } from './release-work.ts';
import type { StackTask, StackWork } from './stack-task.ts';

const { stackCopies } = resources;
const server = { user: 'system:berth:previews', groups: ['system:servers', 'system:masters'] };

/** A preview with another plan gets another task. */
const keyOf = ({ metadata, spec }: StackCopy): string => `${metadata.uid} ${spec.planSha256}`;

/** Each copy that has its plan and no verdict. */
export function copyWork(cache: ObjectCache, namespace: string): readonly StackWork[] {
  return cache
    .of(stackCopies)
    .list(namespace)
    .filter((copy) => !hasVerdict(copy) && !awaitsPlan(copy))
    .map((copy) => ({
      ...{ name: 'stackCopies', key: keyOf(copy), state: '', followed: copyNamespace(copy) },
      run: (task) => continueCopy(task, copy),
    }));
}

async function continueCopy(task: StackTask, first: Stored<StackCopy>): Promise<void> {
  const { cache, nodes, registry } = task.options;
  const { context, signal, world } = task;
  const { name, namespace = '' } = first.metadata;
  const isOpen = (stored: StackCopy): boolean => keyOf(stored) === keyOf(first) && !hasVerdict(stored);
  const copy = cache.of(stackCopies).get(`${namespace}/${name}`);
  if (copy === undefined || !isOpen(copy)) return;
  const author = task.requester(copy.spec.author);
  using source = task.accessAs(author, namespace);
  using target = task.accessAs(author, copyNamespace(copy));
  using routeClient = task.accessAs(server, namespace);
  const plan = async (): Promise<ReleaseRequest> => {
    const stored = await planOf(source, copy).catch((cause: unknown) => {
      throw new Error(`the plan cannot be read: ${messageOf(cause)}`, { cause });
    });
    if (!('plan' in stored)) throw new Error('the plan cannot be read: it is that of a restore');
    return stored;
  };
  const save = async (status: StackCopyStatus): Promise<void> => {
    signal.throwIfAborted();
    const change = (stored: Stored<StackCopy>): StackCopy => {
      if (!isOpen(stored)) throw new ApiError('Conflict', `the work on the copy ${name} has ended`);
      return { ...stored, status };
    };
    await registry.modify(stackCopies, first.metadata, 'status', change, context);
  };
  await runCopy(
    {
      ...{ client: source, codec, copy, namespace, routeClient, save, stack: copy.spec.stack, world },
      untilChange: (limitMs) => task.untilChange(limitMs),
      requestPod: (place, each) => (place === namespace ? source : target).requestPod(each),
      missingRoom: (claims) => nodes.missingRoom(copy, claims),
      nodeFor: (placement) => nodes.nodeFor(copy, placement),
      placesOf: async (place) => claimPlaces(cache, place),
      certificatesFor: async (host) => previewCertificates(cache, host, world.clock.wallMs()),
      refusals: () => nodes.refusals(copyNamespace(copy)),
      usedCores: async () => nodes.usedCores(copyNamespace(copy)),
      readData: (request, progress) =>
        nodes.readData({ ...request, author, namespace: copyNamespace(copy), progress, signal }),
    },
    plan,
  );
}
