import type { Drill } from '@berth/api/drill';
import { runPlan } from '@berth/fork';
import { durationText, effectText, parseDrill, runScenario, type Scenario, secretNamespacesOf } from '@berth/scenario';
import { messageOf } from '@berth/world';
import { ApiClient, ApiFailure } from '../client/api-client.ts';
import { loadKubeconfig } from '../client/kubeconfig.ts';
import { loadManifests } from '../client/manifest-files.ts';
import { type DevContext, stateOf } from '../dev/dev-cluster.ts';
import { clusterSource, type PlanContext } from '../plan/fork-source.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { createDrill, DrillAborted, followDrill } from './cluster-drill.ts';
import {
  type DrillReport,
  type DrillResult,
  type DrillTarget,
  drillExitCodes,
  drillLines,
  exitCodeOf,
  gradeOf,
} from './drill-result.ts';
import { LocalDriver } from './local-driver.ts';

export interface DrillFlags {
  readonly on: DrillTarget;
  readonly force?: boolean;
  readonly output?: string;
}

interface DrillFile {
  readonly object: Drill;
  readonly scenario: Scenario & { readonly name: string };
}

/** `berth drill FILE`. Sets the exit code, also when it cannot run. Progress goes to standard error. */
export async function drill(commands: PlanContext, dev: DevContext, path: string, flags: DrillFlags): Promise<void> {
  const { terminal } = commands;
  try {
    const file = await readDrill(terminal, path);
    if (flags.on === 'local') process.exitCode = await drillLocally(terminal, dev, file, flags);
    else if (flags.on === 'cluster') await commands.withClient((client) => drillCluster(commands, client, file, flags));
    else await commands.withClient((client) => drillFork(terminal, client, file, flags));
  } catch (error) {
    terminal.error(error instanceof ApiFailure ? error.line : `berth: ${messageOf(error)}`);
    process.exitCode = error instanceof DrillAborted ? drillExitCodes.aborted : drillExitCodes.notRun;
  }
}

async function readDrill(terminal: Terminal, path: string): Promise<DrillFile> {
  const { errors, manifests } = await loadManifests({ filename: [path] }, (text) => terminal.error(`Warning: ${text}`));
  if (errors.length > 0) throw new Error(errors.join('; '));
  if (manifests.length > 1) throw new Error(`${path}: expected one Drill, got ${manifests.length} objects`);
  try {
    return { object: manifests[0]?.object as unknown as Drill, scenario: parseDrill(manifests[0]?.object) };
  } catch (error) {
    throw new Error(`${path}: ${messageOf(error)}`, { cause: error });
  }
}

async function drillFork(terminal: Terminal, client: ApiClient, file: DrillFile, flags: DrillFlags): Promise<number> {
  const predicted = await predict(terminal, client, file.scenario);
  for (const effect of predicted.effects) terminal.error(progressLine(effectText(effect), effect.atMs));
  return print(terminal, file, flags, { predicted });
}

async function drillLocally(terminal: Terminal, dev: DevContext, file: DrillFile, flags: DrillFlags): Promise<number> {
  const { scenario } = file;
  // Fails with a clear message if there is no local cluster.
  stateOf(dev);
  using client = new ApiClient(loadKubeconfig(dev.directory.kubeconfig));
  const interruption = new AbortController();
  const driver = new LocalDriver({ dev, client, terminal, signal: interruption.signal });
  driver.expectPossible(scenario);
  const predicted = await predict(terminal, client, scenario);
  using progress = showProgress(terminal, dev, interruption);
  const measured = await runScenario(driver, scenario, {
    namespace: client.namespace,
    findings: () => driver.drains.findings,
    onEffect: (effect, atMs) => progress.onEffect(effectText(effect), atMs),
  });
  return print(terminal, file, flags, { predicted, measured });
}

async function drillCluster(
  commands: PlanContext,
  client: ApiClient,
  file: DrillFile,
  flags: DrillFlags,
): Promise<number> {
  const { terminal, world } = commands;
  const isSimulated = await client.json({ path: '/berth/v1/simulation' }).then(
    () => true,
    () => false,
  );
  if (isSimulated) throw new Error('forks and simulated clusters do not run Drill objects: use --on fork');
  await createDrill(client, file.object, { isDryRun: true });
  const predicted = await predict(terminal, client, file.scenario);
  if (exitCodeOf(predicted) === drillExitCodes.failed && flags.force !== true) {
    print(terminal, file, { ...flags, on: 'fork' }, { predicted });
    throw new Error('the drill is predicted to fail, so it was not started; --force starts it anyway');
  }
  const interruption = new AbortController();
  using progress = showProgress(terminal, commands, interruption);
  const { name } = (await createDrill(client, file.object, { isDryRun: false })).metadata;
  terminal.error(`Created the drill ${name}.`);
  const measured = await followDrill(client, name, { world, signal: interruption.signal, onEffect: progress.onEffect });
  return print(terminal, file, flags, { predicted, measured });
}

async function predict(terminal: Terminal, client: ApiClient, scenario: Scenario): Promise<DrillReport> {
  const { namespace } = client;
  const request = { ...scenario, namespace, eachZone: false, seeds: 1, strict: false, upgrade: false, isDrill: true };
  terminal.status('predicting the result on a fork');
  const source = await clusterSource(client, {}, secretNamespacesOf(request));
  const { runs, source: forked } = await runPlan(source, request);
  const [run] = runs;
  if (run === undefined) throw new Error('the plan has no result');
  terminal.error(
    `Predicted on a fork of ${client.server} at revision ${forked.revision}: grade ${gradeOf(run) ?? 'none'}.`,
  );
  for (const text of run.notSimulated) terminal.error(`Not simulated: ${text}.`);
  for (const text of run.unjudgedChecks?.length ? (run.notJudged ?? []) : []) terminal.error(`Not judged: ${text}.`);
  return run;
}

/** Shows effects and the elapsed time. Until it is disposed, signals abort the drill instead of the process. */
function showProgress(terminal: Terminal, { world }: Pick<PlanContext, 'world'>, interruption: AbortController) {
  const stack = new DisposableStack();
  const interrupt = (): void => {
    if (interruption.signal.aborted) return;
    interruption.abort();
    terminal.error('Interrupted: ending the faults.');
  };
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
    process.on(signal, interrupt);
    stack.defer(() => void process.off(signal, interrupt));
  }
  // A closed pipe must not end the process while faults last.
  process.stderr.on('error', interrupt);
  const startMs = world.clock.monotonicMs();
  const showTime = () => terminal.status(`running for ${durationText(world.clock.monotonicMs() - startMs)}`);
  stack.use(world.timers.every(1_000, showTime));
  return Object.assign(stack, { onEffect: (text: string, atMs: number) => terminal.error(progressLine(text, atMs)) });
}

function progressLine(text: string, atMs: number): string {
  return `${durationText(atMs).padStart(7)}  ${text}`;
}

function print(
  terminal: Terminal,
  { scenario: { name } }: DrillFile,
  { on, output }: DrillFlags,
  reports: Pick<DrillResult, 'predicted' | 'measured'>,
): number {
  const decisive = reports.measured ?? reports.predicted;
  const grade = gradeOf(decisive);
  const result: DrillResult = { name, on, ...(grade && { grade }), ...reports };
  if (output === 'json') terminal.line(JSON.stringify(result, undefined, 2));
  else for (const line of drillLines(terminal, result)) terminal.line(line);
  return exitCodeOf(decisive);
}
