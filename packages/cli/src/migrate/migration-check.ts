import { deepEqual } from '@berth/api';
import { problemText } from '@berth/compose';
import { fieldAt, kindRole, loadForks, type MigrationReport, type Note, type PlacedObject } from '@berth/fork';
import type { World } from '@berth/world';
import { ApiClient } from '../client/api-client.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { type ComposeChoice, type SurveyedStack, surveyStacks } from './compose-stacks.ts';
import { type FileChoice, readInputFiles } from './input-files.ts';
import { countsOf, printReport } from './migration-text.ts';
import { type SourceChoice, sourceAccess } from './source-access.ts';
import { SourceCluster } from './source-cluster.ts';
import { readTraefik } from './traefik-files.ts';

export interface CheckFlags extends FileChoice, ComposeChoice, SourceChoice {
  readonly namespace?: string;
  readonly output?: 'json';
}

const clusterScoped = /^(?:Namespace|IngressClass|GatewayClass|Entrance|ClusterIssuer|KongClusterPlugin)$/;
const listedMax = 10;

/** `berth migrate check`. Resolves to 0 if nothing differs and all was checked, and else to 1. Rejects for unusable input. */
export async function checkRoutes(
  flags: CheckFlags,
  terminal: Terminal,
  world: Pick<World, 'clock'>,
  input: AsyncIterable<Uint8Array> = process.stdin,
): Promise<number> {
  const hasCluster = (flags.fromContext ?? flags.fromKubeconfig) !== undefined;
  if (!hasCluster && (flags.filename ?? flags.kustomize ?? flags.composeFile) === undefined)
    throw new Error('nothing to check; name files with -f, -k or -c, or a cluster with --from-context');
  const source = hasCluster ? await sourceAccess(flags) : undefined;
  using client = source && new ApiClient(source.access);
  const cluster = source && client && new SourceCluster(client, source.name, flags.namespace);
  const report = await reportOf(flags, cluster, { input, nowMs: world.clock.wallMs() });
  if (report.routes.length === 0) {
    for (const { message, place } of [...report.notChecked, ...report.ignored]) terminal.error(`${place}: ${message}`);
    const hint =
      report.notChecked.length > 0
        ? ' that could be read'
        : flags.filename && !flags.recursive
          ? '; for subdirectories, add -R'
          : '';
    throw new Error(`the input has no Ingress, Gateway API route or Traefik router${hint}`);
  }
  const counts = countsOf(report);
  if (flags.output === 'json') terminal.line(JSON.stringify({ ...report, counts }, undefined, 2));
  else printReport(report, terminal);
  return counts.differs + counts.refused + counts.remainingForAll + counts.ignored + counts.notChecked === 0 ? 0 : 1;
}

async function reportOf(
  flags: CheckFlags,
  cluster: SourceCluster | undefined,
  { input, nowMs }: { readonly input: AsyncIterable<Uint8Array>; readonly nowMs: number },
): Promise<MigrationReport> {
  const files = await readInputFiles(flags, input);
  const { notChecked: unread, stacks } = await surveyStacks(flags, files.compose, input);
  const traefik = readTraefik(
    stacks.flatMap((stack) => stack.traefik ?? []),
    files,
  );
  const { objects, replaced } = distinct([
    ...((await cluster?.objects()) ?? []),
    ...files.objects.map((each) => inNamespace(each, flags.namespace ?? 'default')),
    ...stacks.flatMap((stack) => stack.objects.map((object) => ({ place: stack.files.join(', '), object }))),
  ]);
  const routers = stacks.flatMap(({ name, routers }) => routers.map((router) => ({ ...router, namespace: name })));
  const report = await (await loadForks()).checkMigration({
    ...{ objects, nowMs, traefik: traefik.traefik, middlewares: traefik.middlewares },
    routers: [...routers, ...traefik.routers],
    hasAllServices: cluster?.hasAllServices === true && files.objects.length + stacks.length === 0,
    readSecret: cluster?.readSecret ?? (async () => 'unknown'),
  });
  const labels = stacks.flatMap(({ ignoredLabels }) => ignoredLabels);
  return {
    ...report,
    assumptions: [...report.assumptions, ...stackAssumptions(stacks)],
    ignored: [...traefik.ignored, ...labels, ...report.ignored],
    notChecked: [
      ...[files.notChecked, unread, stacks.flatMap(deployObstacle), traefik.notChecked].flat(),
      ...[cluster?.notChecked ?? [], replaced, report.notChecked].flat(),
    ],
  };
}

function inNamespace({ object, place }: PlacedObject, usual: string): PlacedObject {
  const { namespace, ...metadata } = object.metadata;
  const scope = clusterScoped.test(object.kind ?? '') ? {} : { namespace: `${namespace || usual}` };
  return { place, object: { ...object, metadata: { ...metadata, ...scope } } };
}

/** As with `apply`, the last object of a name counts. */
function distinct(all: readonly PlacedObject[]): {
  readonly objects: readonly PlacedObject[];
  readonly replaced: readonly Note[];
} {
  const titleOf = ({ object: { kind, metadata } }: PlacedObject): string =>
    `${kind} ${[metadata.namespace ?? [], metadata.name].flat().join('/')}`;
  const groups = [
    ...Map.groupBy(all, (each) => `${each.object.apiVersion?.split('/').at(-2)} ${titleOf(each)}`).values(),
  ];
  const replaced = groups.flatMap((same) => {
    const last = same.at(-1) as PlacedObject;
    const differs = ({ object }: PlacedObject): boolean =>
      ['spec', 'metadata.annotations'].some((path) => !deepEqual(fieldAt(object, path), fieldAt(last.object, path)));
    return same
      .filter((each) => /route/i.test(kindRole(each.object)?.role ?? '') && differs(each))
      .map(({ place }) => ({
        place,
        message: `${titleOf(last)} is replaced by the one in ${last.place}; check it separately`,
      }));
  });
  return { objects: groups.map((same) => same.at(-1) as PlacedObject), replaced };
}

function deployObstacle({ errors: [first, ...more], name }: SurveyedStack): readonly Note[] {
  if (first === undefined) return [];
  const others = more.length === 0 ? '' : ` ("berth stack convert" lists ${more.length} more)`;
  const message = `the stack ${name} cannot be deployed as it is: ${problemText({ ...first, place: '' })}${others}`;
  return [{ place: first.place, message }];
}

function stackAssumptions(stacks: readonly SurveyedStack[]): readonly string[] {
  const listed = (names: readonly string[]): string =>
    names.slice(0, listedMax).join(', ') + (names.length > listedMax ? ` and ${names.length - listedMax} more` : '');
  const unset = [...new Set(stacks.flatMap((stack) => stack.unsetVariables))];
  const portless = stacks.flatMap(({ name, routers }) =>
    routers.flatMap((each) => (each.hasImagePort ? `${name}/${each.name}` : [])),
  );
  return [
    stacks.length > 0 &&
      'Each stack is deployed with "berth stack deploy" into the namespace of its name, without its Traefik service.',
    unset.length > 0 &&
      `These variables of Traefik's labels and settings are not set, and are empty: ${listed(unset)}. Pass --env-file to set them.`,
    portless.length > 0 &&
      `These routers name no port, and their images expose the right one, which a deploy looks up: ${listed(portless)}.`,
  ].filter((each) => each !== false);
}
