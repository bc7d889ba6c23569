import { Readable } from 'node:stream';
import type { ApiObject } from '@berth/api';
import type { MigrationReport } from '@berth/fork';
import { realWorld } from '@berth/world';
import { type CheckFlags, checkRoutes } from '../src/migrate/migration-check.ts';
import { recordingTerminal } from './cluster-fixture.ts';

export interface CheckResult extends MigrationReport {
  readonly code: number;
  readonly text: string;
  /** By the name of the route: its verdict and its differences. */
  readonly verdicts: Readonly<Record<string, string>>;
}

/** Runs the check with `-o json`. */
export async function check(flags: CheckFlags, input = ''): Promise<CheckResult> {
  const terminal = recordingTerminal();
  const code = await checkRoutes(
    { ...flags, output: 'json' },
    terminal,
    realWorld,
    Readable.from([Buffer.from(input)]),
  );
  const text = terminal.take().out.join('\n');
  const report = JSON.parse(text) as MigrationReport;
  const verdicts = report.routes.map(({ differences, name, verdict }) => [name, [verdict, ...differences].join(' | ')]);
  return { ...report, code, text, verdicts: Object.fromEntries(verdicts) };
}

export function object(apiVersion: string, kind: string, key: string, fields: object = {}): ApiObject {
  const [name = '', namespace] = key.split('/').reverse();
  return { apiVersion, kind, metadata: { name, ...(namespace && { namespace }) }, ...fields };
}

/** An Ingress of the class nginx for the host `NAME.test`. Annotations without a prefix are those of ingress-nginx. */
export function ingress(
  key: string,
  annotations: Readonly<Record<string, string>> = {},
  spec: object = {},
): ApiObject & { spec: object } {
  const base = object('networking.k8s.io/v1', 'Ingress', key);
  const { name } = base.metadata;
  const paths = [{ path: '/', pathType: 'Prefix', backend: { service: { name, port: { name: 'http' } } } }];
  const named = Object.entries(annotations).map(([each, value]) => [
    each.includes('/') ? each : `nginx.ingress.kubernetes.io/${each}`,
    value,
  ]);
  return {
    ...base,
    metadata: { ...base.metadata, annotations: Object.fromEntries(named) },
    spec: { ingressClassName: 'nginx', rules: [{ host: `${name}.test`, http: { paths } }], ...spec },
  };
}
