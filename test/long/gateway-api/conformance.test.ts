import { appendFileSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { suiteWithCluster } from '../../system/support/cluster-suite.ts';
import { attempt, RunningCommand, run } from '../../system/support/command.ts';
import { buildDirectory, go, moduleDirectory, readYamlFile, suiteModule } from './go-modules.ts';

// Runs the conformance suite of Gateway API against a local cluster. It needs Go.
// CONFORMANCE_TESTS='HTTPRouteCORS|GRPC.*' runs only some of its tests.

const selected = process.env['CONFORMANCE_TESTS'];
const suite = join(buildDirectory, 'suite');
const [logFile, reportFile] = [join(buildDirectory, 'suite.log'), join(buildDirectory, 'report.yaml')];
const extendedHttpTestsMin = 28;

interface Part {
  readonly statistics: { readonly Passed: number; readonly Failed: number; readonly Skipped: number };
}

interface Report {
  readonly profiles: readonly { readonly name: string; readonly core: Part; readonly extended?: Part }[];
}

const imported: string[] = [];

beforeAll(async () => {
  const source = await moduleDirectory(suiteModule);
  await go('test', '-vet=off', '-c', '-o', suite, suiteModule);
  await go('build', '-mod=mod', '-o', 'image/echo-basic', `${suiteModule}/echo-basic`);
  const archive = join(buildDirectory, 'image.tar');
  await run('tar', ['--create', '--file', archive, '--directory', join(buildDirectory, 'image'), '.']);
  // The echo server also replaces CoreDNS, which must become ready but is used only by UDP tests.
  for (const name of imagesIn(source)) {
    if ((await attempt('docker', ['image', 'inspect', name])).code === 0) continue;
    await run('docker', ['import', '--change', 'ENTRYPOINT ["/echo-basic"]', archive, name]);
    imported.push(name);
  }
});

afterAll(async () => {
  if (imported.length > 0) await run('docker', ['image', 'rm', '--force', ...imported]);
});

const cluster = suiteWithCluster((starting) => starting.dev('up', '--servers', '1', '--dcs', '1', '--nodes', '1'));

function imagesIn(source: string): ReadonlySet<string> {
  const manifests = ['base', 'tests'].flatMap((directory) =>
    readdirSync(join(source, directory))
      .filter((name) => name.endsWith('.yaml'))
      .map((name) => readFileSync(join(source, directory, name), 'utf8')),
  );
  return new Set(manifests.flatMap((text) => text.match(/(?<=image: )\S+/g) ?? []));
}

test('Berth passes the core tests of HTTP, gRPC and TLS, and those of every feature that it announces', async () => {
  for (const file of [logFile, reportFile]) rmSync(file, { force: true });
  const flags = {
    'test.run': `^TestConformance$${selected === undefined ? '' : `/^(${selected})$`}`,
    'test.v': true,
    'gateway-class': 'berth',
    'conformance-profiles': 'GATEWAY-HTTP,GATEWAY-GRPC,GATEWAY-TLS',
    // The suite looks for its version in stored definitions, and the cluster uses the built-in ones.
    'allow-crds-mismatch': true,
    'cleanup-base-resources': false,
    'report-output': reportFile,
    organization: 'Berth',
    project: 'berth',
    version: 'dev',
    url: 'https://berth.invalid',
    contact: 'berth',
  };
  const args = Object.entries(flags).map(([name, value]) => `-${name}=${value}`);
  await using command = new RunningCommand(suite, args, { env: { KUBECONFIG: cluster.kubeconfig } });
  command.onOutput((chunk) => appendFileSync(logFile, chunk));
  const code = await command.ended();
  const failed = command.stdout.match(/(?<=--- FAIL: )TestConformance(?:\/\w+)?(?= )/g) ?? [];
  expect({ code, failed }, `${command.stderr.slice(-2_000)}\nThe log is in ${logFile}`).toEqual({
    code: 0,
    failed: [],
  });
  expect(command.stdout).toContain('--- PASS: TestConformance/');
  if (selected !== undefined) return;
  const { profiles } = readYamlFile<Report>(reportFile);
  const passed = profiles.map(
    ({ core, extended, name }) => [name, core.statistics.Passed, extended?.statistics.Passed] as const,
  );
  process.stdout.write(`Passed core and extended tests:\n${passed.map((row) => row.join(' ')).join('\n')}\n`);
  expect(profiles.map(({ core }) => core.statistics)).toMatchObject(Array(3).fill({ Failed: 0, Skipped: 0 }));
  expect(passed.find(([name]) => name === 'GATEWAY-HTTP')?.[2]).toBeGreaterThanOrEqual(extendedHttpTestsMin);
});
