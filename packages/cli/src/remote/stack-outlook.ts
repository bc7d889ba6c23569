import { type Ingress, isPrivateRange, type Node, publishedAddresses, resources } from '@berth/api';
import { needsProtection } from '@berth/api/health';
import { objectsOf, type StackObject, selectorOf, stackCommandLine } from '@berth/stack';
import { messageOf } from '@berth/world';
import type { ApiClient } from '../client/api-client.ts';
import { typed } from '../installation.ts';
import { findStacks } from '../stack/stack-tables.ts';
import { readSurvival, survivalLines } from '../stack/survival-report.ts';

/** The statements of further stacks are left to `berth stack ps`. */
const stacksMax = 20;

export interface StackOutlook {
  readonly statements: readonly string[];
  /** Indented, to follow "Next:". */
  readonly steps: readonly string[];
}

/** The end of `berth server add`: what each stack survives, and what remains to do. The server is added, so it never fails. */
export async function stackOutlook(client: ApiClient, nodeName: string): Promise<StackOutlook> {
  const statements: string[] = [];
  const steps: string[] = [];
  try {
    const places = [...(await findStacks(client)).places.values()];
    const shown = places.slice(0, stacksMax).map((place) => ({ client, ...place }));
    steps.push(...(await recordSteps(client, nodeName, shown)));
    for (const place of shown) {
      const survival = await readSurvival(place);
      if (survival === undefined) continue;
      statements.push(...survivalLines(survival));
      const command = stackCommandLine('protect', place).replace('berth', () => typed.berth);
      if (needsProtection(survival)) steps.push(`  ${command}    # keeps standby copies of its data on other servers`);
    }
    if (places.length > shown.length)
      statements.push(`For the other ${places.length - shown.length} stacks, see "berth stack ps STACK".`);
  } catch (error) {
    statements.push(`It is not known which losses the stacks survive: ${messageOf(error)}`);
  }
  return { statements: statements.length === 0 ? [] : ['', ...statements, ''], steps };
}

async function recordSteps(
  client: ApiClient,
  nodeName: string,
  places: readonly Parameters<typeof readSurvival>[0][],
): Promise<readonly string[]> {
  const ingresses = await Promise.all(
    places.map((place) => objectsOf<StackObject & Ingress>(place, resources.ingresses, selectorOf(place.stack))),
  );
  const hosts = new Set(ingresses.flat().flatMap(({ spec }) => (spec?.rules ?? []).flatMap(({ host }) => host ?? [])));
  const own =
    hosts.size === 0 ? undefined : publishedAddresses(await client.json<Node>({ path: `/api/v1/nodes/${nodeName}` }));
  if (own === undefined) return [];
  const privacy = isPrivateRange(own.ipv4)
    ? ` Use the public address of ${nodeName} if visitors cannot reach this one.`
    : '';
  return [
    `  Add these DNS records beside the present ones, so that visitors also reach ${nodeName}.${privacy}`,
    ...[...hosts].sort().map((host) => `    ${host}  A  ${own.ipv4}`),
  ];
}
