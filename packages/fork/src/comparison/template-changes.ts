import {
  type Container,
  deepEqual,
  imageNamespace,
  isImageId,
  isImageReference,
  isSameRepository,
  repositoryOf,
  resources,
  shortImageName,
  wholeAmount,
} from '@berth/api';
import { imageOrigins, statusImagesMax } from '@berth/api/images';
import type { ExportHeader } from '@berth/control-plane';
import { containersOf, type Setting } from '../model/pod-config.ts';
import type { ClusterState, Workload } from './cluster-state.ts';
import { type Comparison, listed, type Problem } from './comparison.ts';
import { portDoubt, probePorts } from './listening-ports.ts';

/** A container of a workload that the steps have created or changed. */
interface ContainerChange {
  readonly workload: Workload;
  readonly container: Container;
  readonly earlier: Workload | undefined;
  readonly old: Container | undefined;
}

/** The message follows `container NAME of WORKLOAD`. */
type ContainerProblem = readonly [severity: Problem['severity'], aspect: string, message: string];

/** The usage is one sample, so a limit below this multiple of it is a warning. */
const memoryMargin = 1.25;
/** `$A`, `${A}`, `$(A)` or `env.A`, without a default value. */
const variableReference = /(?:\$[({]?|env\.)(?=(\w+)\b(?!:?-|\s*(?:\|\||\?\?)))/g;

/** What a changed pod template or ConfigMap proves, or strongly suggests, about the containers that will run. */
export function compareTemplates(comparison: Comparison, usage: ExportHeader['usage']): void {
  const images = new NodeImages(comparison.before);
  const [unseen, newPaths, lowerLimits] = [new Set<string>(), new Set<string>(), new Set<string>()];
  for (const workload of comparison.after.workloads.values()) {
    const earlier = comparison.before.workloads.get(workload.id);
    if (!comparison.changes.concerns(workload.namespace) || (workload.isIdle && earlier?.isIdle === true)) continue;
    const isSame =
      earlier?.isIdle === false &&
      deepEqual([earlier.template.spec, earlier.config], [workload.template.spec, workload.config]);
    // A Job that the steps create has finished in the fork.
    if (isSame || (workload.isIdle && (earlier !== undefined || workload.object.kind !== 'Job'))) continue;
    for (const container of containersOf(workload.template)) {
      const old = earlier && containersOf(earlier.template).find(({ name }) => name === container.name);
      const change = { workload, container, earlier, old };
      if (old?.image !== container.image) unseen.add(container.image ?? '');
      if (hasNewProbePath(change)) newPaths.add(workload.id);
      if (hasLowerMemoryLimit(change)) lowerLimits.add(workload.id);
      const problems = [
        ...(comparison.changes.deployed.has(workload.id) ? [] : imageProblems(comparison, images, change)),
        ...probeProblems(comparison.before, change),
        ...memoryProblems(usage, change),
        ...userProblems(change),
        ...settingProblems(change),
      ];
      for (const [severity, aspect, text] of problems) {
        const message = `container ${container.name} of ${workload.id} ${text}`;
        comparison.add('podsReplaceable', {
          id: `pod:${workload.id}:${container.name}/${aspect}`,
          subject: workload.id,
          message,
          severity,
        });
      }
    }
  }
  if (unseen.size > 0)
    comparison.notJudged.add(`whether the image ${listed(unseen)} can be pulled, and what it contains`);
  if (newPaths.size > 0) comparison.notJudged.add(`whether ${listed(newPaths)} responds at the new path of its probe`);
  if (lowerLimits.size > 0)
    comparison.notJudged.add(
      `whether the lower memory limit of ${listed(lowerLimits)} is enough at its start and under load`,
    );
}

function hasNewProbePath({ container, old }: ContainerChange): boolean {
  const pathsOf = ({ livenessProbe, readinessProbe, startupProbe }: Container): readonly string[] =>
    [livenessProbe, readinessProbe, startupProbe].flatMap((probe) => probe?.httpGet?.path ?? []);
  return old !== undefined && pathsOf(container).some((path) => !pathsOf(old).includes(path));
}

function hasLowerMemoryLimit({ container, old }: ContainerChange): boolean {
  const limitOf = ({ resources }: Container): number => wholeAmount(resources?.limits?.['memory'] ?? '0') || Infinity;
  return old !== undefined && limitOf(container) < limitOf(old);
}

/** The images that nodes have reported. */
class NodeImages {
  /** By name: whether the image has the digest of a registry. */
  readonly #pulled: Map<string, boolean>;
  readonly isComplete: boolean;

  constructor(state: ClusterState) {
    const nodes = state.of(resources.nodes).list();
    this.#pulled = new Map(imageOrigins(nodes));
    for (const { copies, spec } of state.of(resources.loadedImages).list())
      if (copies?.nodes?.length) this.#pulled.set(shortImageName(spec.image), false);
    this.isComplete = nodes.every(({ status }) => (status?.images?.length ?? 0) < statusImagesMax);
  }

  get isKnown(): boolean {
    return this.#pulled.size > 0;
  }

  has(image: string): boolean {
    return this.#pulled.has(shortImageName(image));
  }

  /** Whether nodes have images of its repository, and none of them came from a registry. */
  isLocalOnly(image: string): boolean {
    const own = [...this.#pulled].filter(([name]) => isSameRepository(name, image));
    return own.length > 0 && own.every(([, isPulled]) => !isPulled);
  }
}

function imageProblems(
  { before, notJudged }: Comparison,
  images: NodeImages,
  { container, old }: ContainerChange,
): readonly ContainerProblem[] {
  const { image = '', imagePullPolicy } = container;
  if (old?.image === image && old.imagePullPolicy === imagePullPolicy) return [];
  if (!isImageReference(image) && !isImageId(image))
    return [['failure', 'image', `has the invalid image name ${JSON.stringify(image)}`]];
  const isRunning = (): boolean =>
    before
      .of(resources.pods)
      .list()
      .some(({ spec, status }) => status?.phase === 'Running' && spec.containers.some((each) => each.image === image));
  const isPresent = images.has(image) || isRunning();
  if (imagePullPolicy === 'Never' || imageNamespace(image) !== undefined) {
    if (!isPresent && !images.isKnown) notJudged.add(`whether a node has the image ${image}, which is never pulled`);
    if (isPresent || !images.isKnown) return [];
    return [
      [
        images.isComplete ? 'failure' : 'warning',
        'image',
        `never pulls its image ${image}, and no node has reported that image`,
      ],
    ];
  }
  if (!images.isLocalOnly(image) || (isPresent && imagePullPolicy !== 'Always')) return [];
  const reason = isPresent ? 'always pulls its image' : 'must pull its image';
  return [
    [
      'warning',
      'image',
      `${reason} ${image}, but the nodes have only images of ${repositoryOf(shortImageName(image))} that came from no registry`,
    ],
  ];
}

function probeProblems(
  before: ClusterState,
  { container, old, workload }: ContainerChange,
): readonly ContainerProblem[] {
  const numberOf = ({ ports = [] }: Container, port: number | string): number | undefined =>
    typeof port === 'number' ? port : ports.find(({ name }) => name === port)?.containerPort;
  const known = old === undefined ? [] : probePorts(old).map(({ port }) => numberOf(old, port));
  return probePorts(container).flatMap(({ port, probe }): readonly ContainerProblem[] => {
    const number = numberOf(container, port);
    if (number === undefined)
      return [
        [
          known.includes(undefined) ? 'existing' : 'failure',
          'probe',
          `has a ${probe} probe for the port ${port}, but no port of that name`,
        ],
      ];
    const doubt = portDoubt(before, workload, number);
    if (doubt === undefined || (known.includes(number) && doubt.severity === 'warning')) return [];
    return [[doubt.severity, 'probe', `has a ${probe} probe for port ${number}, but ${doubt.reason}`]];
  });
}

function memoryProblems(
  usage: ExportHeader['usage'],
  { container, earlier, old }: ContainerChange,
): readonly ContainerProblem[] {
  const limit = container.resources?.limits?.['memory'];
  if (limit === undefined || limit === old?.resources?.limits?.['memory']) return [];
  const usedBytes = (earlier?.pods ?? []).reduce(
    (most, { metadata }) => Math.max(most, usage[metadata.uid]?.[container.name]?.[1] ?? 0),
    0,
  );
  const [limitBytes, oldBytes] = [wholeAmount(limit), wholeAmount(old?.resources?.limits?.['memory'] ?? '0')];
  const isRaised = oldBytes > 0 && limitBytes >= oldBytes;
  if (limitBytes === 0 || isRaised || limitBytes >= memoryMargin * usedBytes) return [];
  return [
    [
      limitBytes < usedBytes ? 'failure' : 'warning',
      'memory',
      `gets a memory limit of ${limit}, but uses ${Math.ceil(usedBytes / 2 ** 20)}Mi now`,
    ],
  ];
}

function userProblems({ container, earlier, old, workload }: ContainerChange): readonly ContainerProblem[] {
  const userOf = ({ template }: Workload, { securityContext }: Container) => {
    const { runAsNonRoot = false, runAsUser } = { ...template.spec.securityContext, ...securityContext };
    return { runAsNonRoot, user: runAsUser === undefined ? undefined : Number(runAsUser) };
  };
  const [now, was] = [userOf(workload, container), earlier && old && userOf(earlier, old)];
  if (!now.runAsNonRoot || deepEqual(now, was)) return [];
  if (now.user === 0) return [['failure', 'user', 'has both runAsNonRoot and runAsUser 0']];
  if (now.user !== undefined || was === undefined || old?.image !== container.image) return [];
  return [
    [
      'warning',
      'user',
      'gets runAsNonRoot without runAsUser, so it starts only if its image has a numeric user other than 0',
    ],
  ];
}

function isJson({ text }: Setting): boolean {
  try {
    return typeof JSON.parse(text) === 'object';
  } catch {
    return false;
  }
}

/** A variable or file that disappears although the container still refers to it, and a file that is no longer JSON. */
function settingProblems({ container, earlier, workload }: ContainerChange): readonly ContainerProblem[] {
  if (earlier === undefined || workload.config.missing.length > 0) return [];
  const [old = [], now = []] = [earlier, workload].map(({ config }) =>
    config.settings.filter((each) => each.container === container.name),
  );
  const present = new Map(now.map((setting) => [`${setting.kind} ${setting.name}`, setting]));
  const texts = now.map(({ text }) => text).join('\0');
  let referenced: ReadonlySet<string | undefined> | undefined;
  return old.flatMap((setting): readonly ContainerProblem[] => {
    const { kind, name } = setting;
    const kept = present.get(`${kind} ${name}`);
    if (kept !== undefined) {
      const isBroken =
        kind === 'file' && name.endsWith('.json') && kept.text !== '' && isJson(setting) && !isJson(kept);
      return isBroken ? [['warning', `file${name}`, `gets a file ${name} that is no longer valid JSON`]] : [];
    }
    if (kind === 'file' && container.volumeMounts?.some(({ mountPath, subPath }) => subPath && mountPath === name))
      return [['failure', `file${name}`, `mounts ${name} with a subPath that its volume no longer has`]];
    referenced ??= new Set(texts.matchAll(variableReference).map(([, variable]) => variable));
    const isUsed = kind === 'file' ? texts.includes(name) : referenced.has(name);
    return isUsed
      ? [['warning', kind === 'file' ? `file${name}` : name, `loses the ${kind} ${name}, but still refers to it`]]
      : [];
  });
}
