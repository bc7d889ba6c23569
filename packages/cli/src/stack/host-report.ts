import { type Deployment, type Ingress, resources } from '@berth/api';
import { serviceLabel } from '@berth/compose';
import { objectsOf, plainUrl, type StackObject, selectorOf } from '@berth/stack';
import { checkHost } from './host-check.ts';
import type { StackContext } from './stack-context.ts';

type StackIngress = StackObject & Ingress;

interface Report {
  readonly lines: readonly string[];
  readonly warnings: readonly string[];
  readonly isDown?: boolean | undefined;
}

interface HostReport {
  readonly hosts: readonly string[];
  readonly reports: readonly Report[];
}

/** The first Ingress of a cluster starts its proxies. After this time, they are reported as not listening. */
const proxyStartMs = 5_000;
const pollMs = 250;
const addressesMax = 2;
/** After this time, `awaitHosts` reports the hosts that do not answer. */
const answerMs = 30_000;

/** Requests each host name of the stack through the proxy, and prints its final URL or why it does not answer. */
export async function showHosts(context: StackContext): Promise<void> {
  print(context, await requestHosts(context));
}

/** As `showHosts`, but it repeats the requests while a host is down. */
export async function awaitHosts(
  context: StackContext,
): Promise<{ readonly hosts: readonly string[]; readonly isDown: boolean }> {
  const { clock, timers } = context.world;
  for (const endMs = clock.monotonicMs() + answerMs; ; await timers.sleep(pollMs)) {
    const report = await requestHosts(context);
    const isDown = report.reports.some((each) => each.isDown);
    if (isDown && clock.monotonicMs() < endMs) continue;
    print(context, report);
    return { hosts: report.hosts, isDown };
  }
}

async function requestHosts(context: StackContext): Promise<HostReport> {
  const { stack, web, world } = context;
  const read = () => objectsOf<StackIngress>(context, resources.ingresses, selectorOf(stack));
  const isPending = (each: StackIngress): boolean =>
    each.spec?.ingressClassName === 'berth' && addressesOf(each).length === 0 && statusOf(each)[0] !== 'NotServed';
  let ingresses = await read();
  for (let waitedMs = 0; web && waitedMs < proxyStartMs && ingresses.some(isPending); waitedMs += pollMs) {
    await world.timers.sleep(pollMs);
    ingresses = await read();
  }
  const hosts = new Set(ingresses.flatMap(({ spec }) => spec?.rules ?? []).flatMap(({ host }) => host ?? []));
  context.client.access.search?.remember([...ingresses.flatMap(addressesOf), ...hosts]);
  const deployments = await objectsOf<StackObject & Deployment>(context, resources.deployments, selectorOf(stack));
  const idle = deployments.filter(({ spec }) => spec.replicas === 0).map(serviceOf);
  const reports = await Promise.all(ingresses.map((each) => reportsOf(each, context, { hosts, idle })));
  return { hosts: [...hosts], reports: reports.flat() };
}

function print({ terminal }: StackContext, { reports }: HostReport): void {
  for (const line of new Set(reports.flatMap(({ lines }) => lines))) terminal.line(line);
  for (const warning of new Set(reports.flatMap(({ warnings }) => warnings)))
    terminal.error(`berth: warning: ${warning}`);
}

async function reportsOf(
  ingress: StackIngress,
  { client, namespace, stack, web, world }: StackContext,
  { hosts, idle }: { readonly hosts: ReadonlySet<string>; readonly idle: readonly string[] },
): Promise<readonly Report[]> {
  const name = serviceOf(ingress);
  const report = (lines: readonly string[], warnings: readonly string[] = []): Report => ({
    lines,
    warnings: warnings.map((warning) => `${name}: ${warning}`),
  });
  const [state, ...problems] = statusOf(ingress);
  const own = addressesOf(ingress).slice(0, addressesMax);
  const logs = `berth stack logs ${stack} ${name}${namespace === stack ? '' : ` -n ${namespace}`}`;
  const rules = state === 'NotServed' ? [] : (ingress.spec?.rules ?? []);
  const checks = rules.map(async ({ host = '*', http }) => {
    const { isPattern, text } = plainUrl(host, http?.paths[0]);
    // A request would wake a sleeping service.
    if (web === undefined || isPattern || idle.includes(name))
      return report([`${name} has the URL ${text} (not requested)`]);
    if (own.length === 0)
      return { ...report([], [`${text} does not answer: no proxy listens yet; see \`berth status\``]), isDown: true };
    // Behind NAT, a node's own address is private, and the server's may be the only one that this machine reaches.
    const server = new URL(client.server).hostname;
    const addresses = [...new Set([...own, ...(/^(?:localhost$|127\.|\[)/.test(server) ? [] : [server])])];
    const { isDown, url, warnings } = await checkHost(new URL(text), { web, world, addresses, hosts, logs });
    if (url === undefined) return { ...report([], warnings), isDown };
    return report([url.hostname === host ? `${name} is available at ${url}` : `${host} redirects to ${url}`], warnings);
  });
  // The status may not yet show the pods that have just become ready.
  const recorded = problems.filter((each) => !each.includes('has no ready endpoint'));
  return [...(await Promise.all(checks)), report([], recorded)];
}

function serviceOf({ metadata }: StackObject): string {
  return metadata.labels?.[serviceLabel] ?? metadata.name;
}

function statusOf({ metadata }: Ingress): readonly string[] {
  return metadata.annotations?.['berth.dev/ingress-status']?.split('\n') ?? [];
}

function addressesOf({ status }: Ingress): readonly string[] {
  return (status?.loadBalancer?.ingress ?? []).flatMap(({ hostname, ip }) => ip ?? hostname ?? []);
}
