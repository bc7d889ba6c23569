import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { dice } from '@berth/testing';
import { afterAll, expect, test } from 'vitest';
import { suiteWithCluster } from '../system/support/cluster-suite.ts';
import { attempt, RunningCommand, root, run } from '../system/support/command.ts';

const module = 'github.com/mattfenwick/cyclonus/cmd/cyclonus@v0.5.6';
const image = 'berth.test/e2e-test-images/agnhost:2.43';
const seed = Number(process.env['PROPERTY_SEED'] ?? 1);
/** Each step of a case runs 324 commands in pods, so only about this many cases fit into the time limit. */
const sampleSize = 12;
/** Many kernels have no SCTP sockets. The comparison of kernel and evaluator covers SCTP with raw packets. */
const protocols = ['--server-protocol', 'TCP,UDP', '--exclude', 'sctp'];

const directory = mkdtempSync(join(tmpdir(), 'berth-cyclonus-'));
const cyclonus = join(directory, 'cyclonus');

const cluster = suiteWithCluster(async (each) => {
  const go = { cwd: directory, env: { CGO_ENABLED: '0', GOBIN: directory }, timeoutMs: 500_000 };
  const files = join(directory, 'image');
  mkdirSync(files);
  await run('go', ['install', module], go);
  await run('go', ['build', '-o', join(files, 'agnhost'), join(root, 'test/long/cyclonus/agnhost.go')], go);
  await run('tar', ['--create', '--file', `${files}.tar`, '--directory', files, '.']);
  await run('docker', ['import', `${files}.tar`, image]);
  await each.dev('up', '--dcs', '1', '--servers', '1', '--nodes', '2', '--port', '0');
});

afterAll(async () => {
  await attempt('docker', ['image', 'rm', '--force', image]);
  rmSync(directory, { recursive: true, force: true });
});

/** Cyclonus exits with 0 even if cases fail, so the result comes from its JUnit file. */
async function runCases(tags: readonly string[]): Promise<{ cases: number; failures: number }> {
  const results = join(directory, `${tags[0]}.xml`);
  // In Kubernetes, no policy blocks a pod's connections to itself.
  const selection = [...protocols, '--ignore-loopback', '--include', tags.join(), '--image-registry', 'berth.test'];
  const timing = [
    '--perturbation-wait-seconds',
    '1',
    '--job-timeout-seconds',
    '1',
    '--pod-creation-timeout-seconds',
    '180',
  ];
  const args = ['generate', ...selection, ...timing, '--cleanup-namespaces', '--junit-results-file', results];
  await using command = new RunningCommand(cyclonus, args, { env: { KUBECONFIG: cluster.kubeconfig } });
  command.onOutput((chunk) => {
    for (const line of chunk.match(/^(?:testing \d+ cases|finished policy.*|\d+ wrong.*)$/gm) ?? [])
      process.stdout.write(`${line}\n`);
  });
  expect(await command.ended(), command.stderr.slice(-4000)).toBe(0);
  await expect.poll(() => cluster.kubectl.run('get', 'namespaces', '-l', 'ns', '-o', 'name')).toBe('');
  const report = readFileSync(results, 'utf8');
  const failures = report.match(/<failure/g)?.length ?? 0;
  if (failures > 0) process.stdout.write(command.stdout);
  return { cases: report.match(/<testcase /g)?.length ?? 0, failures };
}

/** Cyclonus selects cases only by tag, so the sample consists of random tags with few cases each. */
async function sampleTags(): Promise<readonly string[]> {
  const listing = await run(cyclonus, ['generate', '--mock', '--dry-run', ...protocols]);
  const tags = [...listing.matchAll(/^- ([\w-]+): (\d+)$/gm)]
    .map(([, name = '', count]) => ({ name, count: Number(count) }))
    .filter(({ count }) => count > 0)
    .sort((left, right) => (left.name < right.name ? -1 : 1));
  const roll = dice(seed);
  const chosen: string[] = [];
  let room = sampleSize;
  while (tags.length > 0) {
    for (const { count, name } of tags.splice(roll(tags.length), 1)) {
      if (count > room) continue;
      chosen.push(name);
      room -= count;
    }
  }
  return chosen;
}

test('the cases of the Kubernetes end-to-end suite pass', async () => {
  expect(await runCases(['upstream-e2e'])).toEqual({ cases: 13, failures: 0 });
});

test(`a sample of the other cases passes (seed ${seed})`, async () => {
  const tags = await sampleTags();
  process.stdout.write(`tags: ${tags.join(', ')}\n`);
  const { cases, failures } = await runCases(tags);
  expect(cases).toBeGreaterThan(0);
  expect(failures).toBe(0);
});
