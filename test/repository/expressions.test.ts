import { globSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readSource } from './source-tree.ts';

const sources = globSync('*/src/**/*.{ts,tsx}', { cwd: join(import.meta.dirname, '../../packages') }).map((path) => ({
  path,
  text: readSource(`packages/${path}`),
}));

/** How many expressions each file builds from constants, numbers or escaped text. No user writes their syntax. */
const builtExpressions: Readonly<Record<string, number>> = {
  'api/src/cel/functions/semver-functions.ts': 1,
  'api/src/core/v1/namespace-images.ts': 1,
  'api/src/custom/named-format.ts': 1,
  'api/src/restore/namespace-copy.ts': 1,
  'api/src/text/ip-address.ts': 1,
  'api/src/text/ip-number.ts': 1,
  'api/src/yaml/yaml-writer.ts': 1,
  'cli/src/plan/plan-request.ts': 1,
  'cli/src/service/network-checks.ts': 1,
  'compose/src/convert/health.ts': 1,
  'compose/src/convert/traefik-rule.ts': 1,
  'dashboard/src/page/model/log-lines.ts': 1,
  'node-agent/src/cgroup/cgroup-stats.ts': 1,
  'node-agent/src/cgroup/usage-source.ts': 2,
  'node-agent/src/host/process-facts.ts': 1,
  'node-agent/src/image/registry-credentials.ts': 1,
  'node-agent/src/ingress/haproxy-process.ts': 1,
  'node-agent/src/network/kernel-monitor.ts': 2,
  'node-agent/src/network/untranslated-flows.ts': 1,
  'proxy/src/config-text.ts': 1,
  'fork/src/comparison/listening-ports.ts': 1,
  'fork/src/migration/input-kinds.ts': 1,
  'restic/src/restic-error.ts': 2,
};

test("only linearPattern compiles users' regular expressions", () => {
  expect(sources.filter(({ text }) => /['"]re2(?:js)?['"]/.test(text)).map(({ path }) => path)).toEqual([
    'api/src/text/linear-pattern.ts',
  ]);
  const others = sources.filter(
    ({ path, text }) => (text.match(/\bRegExp\s*\(/g)?.length ?? 0) > (builtExpressions[path] ?? 0),
  );
  expect(
    others.map(({ path }) => path),
    'use a literal, or linearPattern from @berth/api',
  ).toEqual([]);
});
