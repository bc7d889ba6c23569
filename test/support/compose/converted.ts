import { type ApiObject, type PersistentVolumeClaim, podTemplateHash } from '@berth/api';
import type { FileAttributes } from '@berth/api/stack';
import {
  type ClusterFacts,
  differences,
  loadProject,
  type Problem,
  Problems,
  type ProjectFiles,
  problemText,
  type Stack,
  stackOf,
} from '../../../packages/compose/src/index.ts';

export interface Converted {
  readonly stack: Stack;
  readonly conversion: Parameters<typeof stackOf>[0];
  readonly errors: readonly string[];
  /** Without those of `differences`. */
  readonly warnings: readonly string[];
  /** The warnings about intended differences from Compose, without their explanation: `PLACE: PATH [ID]`. */
  readonly differences: readonly string[];
  /** The object of this kind and name; fails the test when there is none. */
  find<T extends ApiObject>(kind: string, name: string): T;
}

export interface ConversionOptions {
  readonly files?: readonly string[];
  readonly variables?: Readonly<Record<string, string>>;
  readonly profiles?: readonly string[];
  readonly envFiles?: readonly string[];
  readonly hasLocalNodes?: boolean;
  readonly repeatsWarnings?: boolean;
  readonly cryptography?: Converted['conversion']['cryptography'];
  /** Of every file. */
  readonly attributes?: FileAttributes;
  /** Absent: as for `berth stack convert`. */
  readonly cluster?: Partial<ClusterFacts>;
}

/** Converts in-memory files, by default `compose.yaml`. The stack is named shop and located in /srv/shop. */
export function convert(
  content: string | Readonly<Record<string, string>>,
  options: ConversionOptions = {},
): Converted {
  const texts = typeof content === 'string' ? { 'compose.yaml': content } : content;
  const list = (path: string): readonly string[] =>
    Object.keys(texts).flatMap((name) => (name.startsWith(`${path}/`) ? [name.slice(path.length + 1)] : []));
  const files: ProjectFiles = {
    read: (path) => (Object.hasOwn(texts, path) ? new TextEncoder().encode(texts[path]) : undefined),
    kindOf: (path) => (Object.hasOwn(texts, path) ? 'file' : list(path).length > 0 ? 'directory' : undefined),
    list,
    attributesOf: () => options.attributes,
    measure(path) {
      const all = [texts[path] ?? '', ...list(path).map((name) => texts[`${path}/${name}`])].join('');
      return { bytes: all.length, digest: podTemplateHash(all) };
    },
  };
  return convertFiles(files, options);
}

export function convertFiles(files: ProjectFiles, options: ConversionOptions = {}): Converted {
  const { envFiles, files: names = ['compose.yaml'], hasLocalNodes = true, profiles = [], variables = {} } = options;
  const problems = new Problems();
  const request = {
    files: names,
    environment: new Map(Object.entries(variables)),
    profiles,
    directory: '/srv/shop',
    ...(envFiles && { envFiles }),
  };
  const project = loadProject(request, files, problems);
  const conversion: Converted['conversion'] = {
    stack: 'shop',
    namespace: 'shop',
    project,
    files,
    problems,
    directory: '/srv/shop',
    hasLocalNodes,
    ...(options.cryptography && { cryptography: options.cryptography }),
    repeatsWarnings: options.repeatsWarnings ?? false,
    ...(options.cluster && {
      cluster: {
        workloads: new Map(),
        claims: new Map(),
        images: new Map(),
        outdatedNodes: new Set(),
        ...options.cluster,
      },
    }),
  };
  const stack = stackOf(conversion);
  const objects = [...stack.shared, ...stack.services.map(({ workload }) => workload)];
  return {
    stack,
    conversion,
    errors: problems.errors.map(problemText),
    warnings: problems.warnings.filter((each) => idOf(each) === undefined).map(problemText),
    differences: problems.warnings.flatMap((each) => {
      const id = idOf(each);
      return id === undefined ? [] : `${problemText({ ...each, message: '' })} [${id}]`;
    }),
    find<T extends ApiObject>(kind: string, name: string): T {
      const found = objects.find((object) => object.kind === kind && object.metadata.name === name);
      if (found === undefined)
        throw new Error(`there is no ${kind} ${name}: ${problems.errors.map(problemText).join('\n')}`);
      return found as T;
    },
  };
}

function idOf({ message }: Problem): string | undefined {
  return Object.keys(differences).find((id) => message.endsWith(`[${id}]`));
}

/** The cluster after a conversion has been deployed: one pod of each workload runs on each of `nodes`, and the claims are bound. */
export function deployed(
  { stack }: Pick<Converted, 'stack'>,
  nodes: readonly string[] = ['n1'],
): Pick<ClusterFacts, 'workloads' | 'claims'> {
  const workloads = stack.services.map(({ workload }) => {
    const { name = '' } = workload.metadata;
    return [name, { workload, pods: nodes.map((node) => ({ name: `${name}-${node}`, node })) }] as const;
  });
  const claims = stack.shared
    .filter((object): object is PersistentVolumeClaim => object.kind === 'PersistentVolumeClaim')
    .map((claim) => [claim.metadata.name ?? '', { ...claim, spec: { ...claim.spec, volumeName: 'bound' } }] as const);
  return { workloads: new Map(workloads), claims: new Map(claims) };
}
