import { type ConfigMap, networkSettings, networkSettingsKey, networkSettingValues } from '@berth/api';
import type { HealthResponse } from '@berth/api/health';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';
import type { Terminal } from '../terminal/terminal.ts';

const [namespace, name] = networkSettingsKey.split('/');
const path = `/api/v1/namespaces/${namespace}/configmaps/${name}`;

/** Applies arguments such as `overlay=on`, and prints the resulting settings. */
export async function setNetwork(client: ApiClient, terminal: Terminal, args: readonly string[]): Promise<number> {
  const data = Object.fromEntries(args.map(parseSetting));
  const configMap = await patchSettings(client, data);
  for (const [setting, value] of Object.entries(networkSettings(configMap))) terminal.line(`${setting}=${value}`);
  terminal.line(`podClients=${configMap.data?.['podClients'] ?? 'all'}`);
  return 0;
}

/** For the administrators of a cluster from an earlier release, until they have chosen a value. */
export async function podClientNotes(
  client: ApiClient,
  { controlPlane: { servers } }: HealthResponse,
): Promise<readonly string[]> {
  if (servers.length === 0) return [];
  // A read from the cache also works without a leader.
  const settings = await client.json<ConfigMap>({ path, query: { resourceVersion: '0' } }).catch(() => undefined);
  if (settings?.data === undefined || 'podClients' in settings.data) return [];
  return [
    `Note: other machines on the nodes' networks can connect to all pods. Stop that with "berth network set podClients=none", or give their ranges or "all" as the value.`,
  ];
}

/** Returns the stored settings. `null` removes one. */
export async function patchSettings(
  client: ApiClient,
  data: Readonly<Record<string, string | null>>,
): Promise<ConfigMap> {
  const patch = { method: 'PATCH', contentType: 'application/merge-patch+json', body: { data } } as const;
  return await client
    .json<ConfigMap>({ path, ...(Object.keys(data).length > 0 ? patch : {}) })
    .catch((error: unknown) => {
      if (!(error instanceof ApiFailure) || error.code !== 404) throw error;
      throw new Error('this cluster has no network settings yet; try again when it has a leader', { cause: error });
    });
}

function parseSetting(arg: string): readonly [string, string | null] {
  // After a downgrade, servers would reject every change of a ConfigMap that has this key.
  if (arg === 'publicAddresses=off') return ['publicAddresses', null];
  if (arg === 'podClients=') return ['podClients', null];
  const allowed = Object.entries<readonly string[]>(networkSettingValues);
  const [setting = '', value = '', ...rest] = arg.split('=');
  if (rest.length === 0 && setting === 'podClients') return [setting, value];
  if (rest.length === 0 && allowed.some(([each, values]) => each === setting && values.includes(value)))
    return [setting, value];
  const expected = allowed.map(([each, values]) => `${each}=${values.join('|')}`).join(', ');
  throw new Error(
    `${JSON.stringify(arg)} is not a network setting; expected ${expected}, podClients=none|all|CIDR,...`,
  );
}
