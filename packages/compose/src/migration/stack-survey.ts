import { type ApiObject, resources } from '@berth/api';
import { commandOf, environmentOf } from '../convert/commands.ts';
import { declaredMounts } from '../convert/declared-mounts.ts';
import type { ComposeService, Conversion } from '../convert/object-parts.ts';
import { publishedPorts } from '../convert/ports.ts';
import { stackOf } from '../convert/stack.ts';
import { unknownImagePort } from '../convert/traefik-backends.ts';
import { traefikLabels } from '../convert/traefik-labels.ts';
import { isTraefik, type RouterResult, traefikStack } from '../convert/traefik-stack.ts';
import { type Problem, Problems, placeOf } from '../document/problems.ts';
import { loadProject, type ProjectRequest } from '../project/load-project.ts';
import type { ProjectFiles } from '../project/project-files.ts';

/** How a stack runs Traefik. */
export interface TraefikContainer {
  readonly place: string;
  readonly args: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly ports: readonly Pick<
    ReturnType<typeof publishedPorts>[number],
    'hostIp' | 'protocol' | 'published' | 'target'
  >[];
  /** `path` is the absolute path on the host. */
  readonly mounts: readonly { readonly path: string; readonly target: string }[];
  /** The middlewares of its own labels, and their Secrets. They would be lost with the service. */
  readonly middlewares: readonly ApiObject[];
}

export interface SurveyedRouter extends RouterResult {
  /** Its port is known only when a deploy has inspected the image. */
  readonly hasImagePort: boolean;
}

/** What a deploy would do with the routes of a stack, after Traefik's service is removed from it. */
export interface StackSurvey {
  /** The objects that the route compiler reads. */
  readonly objects: readonly ApiObject[];
  readonly routers: readonly SurveyedRouter[];
  readonly traefik: TraefikContainer | undefined;
  /** About Traefik's labels on services that have no converted router. */
  readonly ignoredLabels: readonly Omit<Problem, 'path'>[];
  /** They would stop a deploy. */
  readonly errors: readonly Problem[];
  /** Only those of Traefik's labels and settings. */
  readonly unsetVariables: readonly string[];
}

export interface SurveyRequest extends ProjectRequest {
  readonly stack: string;
  readonly directory: string;
  /** Where the middlewares of Traefik's own service go. */
  readonly sharedNamespace: string;
}

const { ingresses, networkPolicies, routeMiddlewares, secrets, services } = resources;
const routingKinds = [ingresses, networkPolicies, routeMiddlewares, secrets, services].map(({ kind }) => kind);
const problemsMax = 10_000;

export function surveyStack(request: SurveyRequest, files: ProjectFiles): StackSurvey {
  const problems = new Problems(problemsMax);
  const project = loadProject(request, files, problems);
  const { directory, stack: name } = request;
  const conversion = { stack: name, namespace: name, project, files, problems, directory, hasLocalNodes: true };
  const all = [...project.services].map(([name, fields]) => ({ name, fields }));
  const proxies = all.filter(isTraefik);
  const remaining = new Map(all.filter((each) => !isTraefik(each)).map(({ fields, name }) => [name, fields]));
  const stack =
    remaining.size === 0 && proxies.length > 0
      ? { shared: [], routers: [] }
      : stackOf({ ...conversion, project: { ...project, services: remaining } });
  const shared = { ...conversion, stack: 'traefik', namespace: request.sharedNamespace, replacesTraefik: true };
  const own = traefikStack(proxies, () => ({}), shared);
  const traefik = proxies[0] && containerOf(proxies[0], own.objects, conversion);
  const routers = [...stack.routers, ...own.routers.map(onTraefik)];
  const { ignored } = traefikLabels(all, conversion);
  const isOf = (service: string, { path }: Problem): boolean => path.startsWith(`services.${service}.`);
  return {
    objects: stack.shared.filter(({ kind = '' }) => routingKinds.includes(kind)),
    routers: routers.map((router) => ({
      ...router,
      hasImagePort: router.differences.includes(unknownImagePort),
      differences: [
        ...router.differences.filter((each) => each !== unknownImagePort),
        ...ignored.flatMap(({ message, service }) =>
          router.outcome === 'converted' && service === router.service ? message : [],
        ),
      ],
    })),
    traefik,
    ignoredLabels: ignored
      .filter((label) => !routers.some(({ outcome, service }) => outcome === 'converted' && service === label.service))
      .map(({ at, message }) => ({ place: placeOf(at), message })),
    errors: problems.errors.filter(
      (problem) =>
        !proxies.some(
          ({ name }) => isOf(name, problem) || problem.message === `the service ${name} is not in the file`,
        ),
    ),
    unsetVariables: problems.warnings.flatMap((problem) => unsetForTraefik(problem, files) ?? []),
  };
}

/** The warning about a variable has no path, so the text of its line decides. */
function unsetForTraefik({ message, otherPlaces = [], place }: Problem, files: ProjectFiles): string | undefined {
  const name = /^the variable (\w+) is not set/.exec(message)?.[1];
  const concernsTraefik = (each: string): boolean => {
    const [, file, line] = /^(.*):(\d+):\d+$/.exec(each) ?? [];
    const text = file && new TextDecoder().decode(files.read(file)).split('\n')[Number(line) - 1];
    return /traefik|entrypoints|Host\(/i.test(text ?? '');
  };
  return name !== undefined && [place, ...otherPlaces].some(concernsTraefik) ? name : undefined;
}

function onTraefik(router: RouterResult): RouterResult {
  if (router.outcome === 'unneeded') return { ...router, ingresses: [] };
  const difference =
    "its labels are on Traefik's own service, which a stack on Berth lacks; move them to another service";
  return { ...router, outcome: 'refused', ingresses: [], differences: [difference] };
}

function containerOf(service: ComposeService, objects: readonly ApiObject[], conversion: Conversion): TraefikContainer {
  const { fields } = service;
  const variables = environmentOf(service, conversion);
  return {
    place: placeOf(fields.value.at),
    args: ['entrypoint', 'command'].flatMap((key) => commandOf(fields, key) ?? []),
    environment: Object.fromEntries(variables.map(({ name, value = '' }) => [name, value.replaceAll('$$', '$')])),
    ports: publishedPorts(service, conversion),
    mounts: declaredMounts(service, conversion).flatMap((mount) =>
      mount.type === 'bind' ? { path: mount.path, target: mount.target } : [],
    ),
    // With the labels of a stack, the removal of a stack with that name would delete them.
    middlewares: objects
      .filter(({ kind }) => kind === routeMiddlewares.kind || kind === secrets.kind)
      .map(({ metadata: { labels: _labels, ...metadata }, ...object }) => ({ ...object, metadata })),
  };
}
