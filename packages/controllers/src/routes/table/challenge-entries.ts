import { acmeObjectNames, type PendingChallenge } from '@berth/api/ingress';
import { frontendKey, systemConfigMap, type TableDraft } from '../inputs/route-inputs.ts';
import type { StepView } from '../inputs/step-cache.ts';
import { allGateways } from './gateway-hosts.ts';
import { mergedGateways } from './gateway-merge.ts';

/**
 * The ACME tokens, on every frontend of their host, because a CDN may redirect the authority to HTTPS. Only the requesting
 * Gateway serves a token, so that it cannot validate a name that points to another one. All Entrances serve that of an
 * Ingress, whose host has one owner in all.
 */
export function challengeEntries(view: StepView, entrances: TableDraft): TableDraft {
  const table: TableDraft = {};
  const ofIngresses = Object.keys(entrances).filter((key) => entrances[key]?.kind === 'frontend');
  for (const [token, text] of Object.entries(systemConfigMap(view, acmeObjectNames.challenges)?.data ?? {})) {
    const { gateway, keyAuthorization, temporary } = parsedChallenge(text);
    if (typeof keyAuthorization !== 'string') continue;
    const certificate = `challenge ${token} certificate`;
    if (temporary) table[certificate] = { kind: 'certificate', chainPem: temporary.chainPem, keyPem: temporary.keyPem };
    const common = { token, keyAuthorization, ...(temporary && { temporary: { host: temporary.host, certificate } }) };
    for (const [at, frontend] of (gateway === undefined ? ofIngresses : frontendsOf(view, gateway)).entries())
      table[`challenge ${token}${at === 0 ? '' : ` ${at}`}`] = { kind: 'challenge', ...common, frontend };
  }
  return table;
}

function frontendsOf(view: StepView, gateway: string): readonly string[] {
  const { listeners = [] } = view.result(allGateways).find(({ key }) => key === gateway) ?? {};
  const keys = new Set(listeners.map(({ spec }) => frontendKey(gateway, spec.port)));
  return [...keys].filter((key) => view.result(mergedGateways).entries.has(key));
}

function parsedChallenge(text: string): Partial<PendingChallenge> {
  try {
    return { ...(JSON.parse(text) as object) };
  } catch {
    return {};
  }
}
