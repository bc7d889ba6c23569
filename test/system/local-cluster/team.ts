import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { blocksOf } from '../../repository/markdown.ts';
import { readSource } from '../../repository/source-tree.ts';
import type { Cluster } from '../support/cluster.ts';
import { RunningCommand, root, run } from '../support/command.ts';
import { image } from '../support/test-image.ts';
import { until } from '../support/waiting.ts';

/** Runs the commands of the manual's page on multi-tenancy: first the administrator's, then those of a user with `edit` in one namespace. */
export function team(cluster: Cluster): void {
  const cwd = mkdtempSync(join(tmpdir(), 'berth-team-'));
  const environment = (kubeconfig: string) => ({
    ...cluster.environment,
    KUBECONFIG: kubeconfig,
    KUBECACHEDIR: join(cwd, 'cache'),
    PATH: `${root}:${process.env['PATH']}`,
  });
  const asJane = environment(join(cwd, 'jane.kubeconfig'));
  const runBlock = (word: string, env: Readonly<Record<string, string>>): Promise<string> => {
    const blocks = blocksOf(readSource('docs/operations/multi-tenancy.md')).filter(({ words }) => words.includes(word));
    const script = blocks.map(({ text }) => text.replaceAll('registry.example/web:1', image)).join('\n');
    return run('sh', ['-euxc', script], { cwd, env, timeoutMs: 300_000 });
  };

  afterAll(async () => {
    await cluster.kubectl.run('delete', 'namespace', 'shop', '--wait=false', '--ignore-not-found');
    rmSync(cwd, { recursive: true, force: true });
  });

  test('the documented commands for applications work with the role edit in one namespace', async () => {
    await runBlock('as-administrator', environment(cluster.kubeconfig));
    const printed = await runBlock('as-team-member', asJane);
    expect(printed).toMatch(/ jane \(.*spec\.replicas 1 → 2/);
    expect(printed).toMatch(/^Origin: /m);
    expect(printed).toMatch(/^pod shop\/web-\S+ is bound, on /m);
    expect(printed).toContain('serving version 1');
    expect(printed).toContain('/dashboard/#enter=');
    await expect(run('berth', ['get', 'pods', '-n', 'default'], { env: asJane })).rejects.toThrow('forbidden');
  });

  test('port-forward works with the role edit', async () => {
    await using forwarding = new RunningCommand('berth', ['port-forward', 'service/web', ':80'], { env: asJane });
    const port = await until({
      what: 'the port is forwarded',
      withinMs: 30_000,
      poll: async () => /127\.0\.0\.1:(\d+)/.exec(forwarding.stdout)?.[1],
      condition: (found) => found !== undefined,
    });
    expect(await (await fetch(`http://127.0.0.1:${port}/`)).text()).toContain('version 1');
  });
}
