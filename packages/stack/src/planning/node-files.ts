// Asks the nodes which versions of its project files a service has.
import {
  type ApiObject,
  engineSettingsOf,
  type ImageNode,
  nodeImages,
  type Secret,
  waitsForWorkloads,
} from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import {
  changedNames,
  type FileDelivery,
  type FileQuestion,
  type FileVersions,
  fileDeliveryOf,
  hasSameContent,
  versionIn,
} from '@berth/api/stack';
import {
  type ClusterFacts,
  type Stack,
  type StackService,
  templateOf,
  type Workload,
  withTemplate,
} from '@berth/compose';
import type { DeployContext, ReadStack } from '../cluster/deploy-context.ts';
import type { LiveService } from '../cluster/stack-view.ts';

type Answer = readonly FileVersions[] | string;

/** Only a service that is tied to no node has its files on several. The others of a larger cluster are not compared. */
const askedNodesMax = 20;

/** Converts the stack. If project files have changed, it converts it again with the answers of the nodes. */
export async function convertWithFiles(
  context: DeployContext,
  read: ReadStack,
  cluster: ClusterFacts,
  nodes: readonly ImageNode[],
): Promise<Stack | undefined> {
  const stack = read.convertFor(cluster);
  if (stack?.fileQuestions === undefined) return stack;
  const busy = [...cluster.workloads.values()].flatMap(({ pods }) => pods.map(({ node }) => node));
  const answers = [...stack.fileQuestions].map(
    async ([key, question]) => [key, await askNodes(context, question, nodes, busy)] as const,
  );
  return read.convertFor({ ...cluster, nodeFiles: new Map(await Promise.all(answers)) });
}

/** A text says why there is no answer. A simulated cluster has no files, and gives an empty list. */
async function askNodes(
  { client, namespace }: DeployContext,
  body: FileQuestion,
  nodes: readonly ImageNode[],
  busy: readonly string[],
): Promise<Answer> {
  const ready = nodes.flatMap(({ name, ready }) => (ready ? name : []));
  const { first = [], others = [] } = Object.groupBy(ready, (name) => (busy.includes(name) ? 'first' : 'others'));
  const path = `/apis/${nodeImages.group}/v1/namespaces/${namespace}/${nodeImages.plural}`;
  const ask = (node: string) =>
    client.json<{ readonly files?: FileVersions }>({ method: 'POST', path: `${path}/${node}/files`, body });
  try {
    for (const group of [first, others]) {
      const answers = (await Promise.all(group.slice(0, askedNodesMax).map(ask))).flatMap(({ files }) =>
        files ? [files] : [],
      );
      if (answers.length > 0) return answers;
    }
    return nodes.length === 0 ? [] : 'no ready node has them. Deploy again when the service and its node are running';
  } catch (error) {
    return error instanceof ApiFailure && error.code === 404 ? [] : (error as Error).message;
  }
}

interface Rollback {
  readonly services: readonly StackService[];
  readonly live: ReadonlyMap<string, LiveService>;
  /** The ConfigMaps and Secrets of the namespace. */
  readonly contents: readonly ApiObject[];
  readonly nodes: readonly ImageNode[];
}

/** The project files that a rollback leaves as they are, because Berth has not written their present content. */
export async function unreturnedFiles(
  context: DeployContext,
  { contents, live, nodes, services }: Rollback,
): Promise<readonly { readonly path: string; readonly message: string }[]> {
  const ofJobs = [...live.values()].flatMap(({ workload }) =>
    workload.kind === 'Job' ? deliveriesOf(workload, contents) : [],
  );
  const checks = services.flatMap(({ name: service, workload }) => {
    const own = live.get(workload.metadata.name ?? '');
    const deployed = own ? deliveriesOf(own.workload, contents) : [];
    const busy = own?.allPods.flatMap(({ spec }) => spec.nodeName ?? []) ?? [];
    return deliveriesOf(workload, contents).map(async ({ delivery, place }) => {
      const isHere = (each: { readonly place: object }) => JSON.stringify(each.place) === JSON.stringify(place);
      const now = deployed.find(isHere)?.delivery;
      const names = changedNames((now ?? delivery).files, delivery.files).filter(
        (name) => Object.hasOwn(delivery.files, name) || !now?.untracked.includes(name),
      );
      if (now === undefined || names.length === 0) return [];
      const answer = await askNodes(context, { ...place, names }, nodes, busy);
      const isSent = (now.image ?? delivery.image) !== undefined;
      // The rollback removes the pod of that Job, after which the node returns the files.
      const isOfJob = ofJobs.some((each) => isHere(each) && each.delivery.id === now.id);
      const writes = isSent && (isOfJob || !keepsRunning(own, delivery, contents));
      const returns = (name: string, found: FileVersions): boolean =>
        [delivery, ...(writes ? [now] : [])].some(({ files }) =>
          hasSameContent(versionIn(files, name), versionIn(found, name)),
        );
      const left = names.filter((name) => typeof answer === 'string' || !answer.every((each) => returns(name, each)));
      const why = writes
        ? 'it has changed on its node since it was deployed'
        : isSent
          ? `another service has written it, and ${service} does not restart`
          : `${service} mounts it from a checkout`;
      const cause = typeof answer === 'string' ? `it cannot be compared: ${answer}` : why;
      return left.map((name) => {
        const path = [delivery.path, name].filter((part) => part !== '' && part !== '.').join('/');
        const message = `the rollback does not return the earlier version of ${path}, because ${cause}. To return it too, check out the earlier commit and deploy that`;
        return { path, message };
      });
    });
  });
  return [...new Map((await Promise.all(checks)).flat().map((each) => [each.path, each])).values()];
}

/** A node returns files when a replica starts, or when a later one stops. Neither happens if the new replica still waits. */
function keepsRunning(own: LiveService | undefined, { id }: FileDelivery, contents: readonly ApiObject[]): boolean {
  if (own?.serving === undefined || own.serving.pods.length === 0) return false;
  const { pods, template } = own.serving;
  const serves = deliveriesOf(
    withTemplate(own.workload, () => template),
    contents,
  ).some((each) => each.delivery.id === id);
  return serves && own.allPods.every((pod) => pods.includes(pod) || waitsForWorkloads(pod));
}

function deliveriesOf(
  workload: Workload,
  contents: readonly ApiObject[],
): readonly { readonly delivery: FileDelivery; readonly place: Omit<FileQuestion, 'names'> }[] {
  const { metadata = {}, spec } = templateOf(workload);
  const volumeOf = (name = '') => spec?.volumes?.find((each) => each.name === name);
  return (spec?.containers ?? []).flatMap(({ name: container, volumeMounts = [] }) =>
    volumeMounts.flatMap(({ mountPath, name, subPath }) => {
      const { secretName } = volumeOf(engineSettingsOf({ metadata }, container).files?.[mountPath]?.list)?.secret ?? {};
      const secret = contents.find((each) => each.kind === 'Secret' && each.metadata.name === secretName);
      const delivery = fileDeliveryOf(secret as Secret | undefined);
      const hostPath = volumeOf(name)?.hostPath?.path;
      const claim = volumeOf(hostPath === undefined ? name : 'node')?.persistentVolumeClaim?.claimName;
      return delivery ? { delivery, place: { claim, hostPath, subPath } } : [];
    }),
  );
}
