import { type ApiObject, isStopped } from '@berth/api';
import { isDatabaseImage, isDatabasePort } from '@berth/api/databases';
import { stackCommandLine } from '../cluster/stack-scope.ts';
import { type Check, containersIn } from './comparison.ts';
import { hostsIn, isPublic, lostProtections, openedPorts, type Port, portsIn, routesIn } from './exposure.ts';
import { finding } from './findings.ts';

export const lostHosts: Check = ({ objects, releases }, planned) => {
  const kept = hostsIn(routesIn(planned.objects));
  // No visitor depends on a name that only a failed release has brought.
  const failed = releases.slice(releases.findLastIndex(({ result }) => result !== 'failed') + 1);
  const { content } = releases.at(-failed.length - 1) ?? { content: { objects: [] } };
  const known = hostsIn(routesIn(failed.length > 0 && content ? content.objects : objects));
  const stopped = containersIn(objects).flatMap(({ name, workload }) => (isStopped(workload) ? name : []));
  return hostsIn(routesIn(objects).filter(({ service = '' }) => !stopped.includes(service)))
    .filter((host) => known.includes(host) && !kept.includes(host))
    .map((host) => finding('lost-host', host, `the host name ${host} would no longer be served`));
};

export const unprotectedRoutes: Check = (running, planned) => {
  const remedy = planned.returnsTo
    ? 'deploy the earlier code with the present routes instead'
    : 'add it to x-berth-host or the labels again';
  return lostProtections(routesIn(running.objects), routesIn(planned.objects)).map(({ place, protection }) =>
    finding('lost-protection', place, `${place} would be served without its ${protection}`, `To keep it, ${remedy}`),
  );
};

/** A new public port is an ordinary change, unless it is that of a database, or was limited to an address. */
export const publicPorts: Check = (running, planned, facts) => {
  const databasePortsIn = (objects: readonly ApiObject[]): readonly Port[] => {
    const databases = containersIn(objects).flatMap(({ image = '', name }) => (isDatabaseImage(image) ? name : []));
    return portsIn(objects).filter(
      (port) => isPublic(port) && (isDatabasePort(Number(port.target)) || databases.includes(port.service ?? '')),
    );
  };
  // A rollback or an update is no occasion to ask about a port that is open already.
  const databases = openedPorts(
    planned.files ? [] : databasePortsIn(running.objects),
    databasePortsIn(planned.objects),
  );
  const before = portsIn(running.objects);
  const widened = openedPorts(before, portsIn(planned.objects)).filter(
    (port) =>
      isPublic(port) &&
      !databases.some(({ number }) => number === port.number) &&
      before.some((old) => old.number === port.number && (port.address === '' || !isPublic(old))),
  );
  return [
    ...databases.map(({ number, service, target, text }) =>
      finding(
        'database-port',
        number,
        `${text} makes a database public, also through a firewall on the machine`,
        `The other services reach it without \`ports\`. From your computer, use "${stackCommandLine('port-forward', facts)} ${service} ${target}"`,
      ),
    ),
    ...widened.map(({ number, text }) =>
      finding(
        'opened-port',
        number,
        `${text} was limited to one address, and would be public, also through a firewall on the machine`,
        'To keep the limit, write the address in `ports` again',
      ),
    ),
  ];
};
