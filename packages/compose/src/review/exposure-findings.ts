import type { ApiObject } from '@berth/api';
import { imageBaseName } from '@berth/api/internal';
import { stackCommandLine } from '../cluster/stack-scope.ts';
import { releaseWithInputs } from '../records/release-inputs.ts';
import { type Check, containersIn, distinct } from './comparison.ts';
import { hostsIn, lostProtections, openedPorts, type Port, portsIn, routesIn } from './exposure.ts';
import { finding } from './findings.ts';
import { forgottenFiles, hasOverride } from './input-findings.ts';

/** A commit may remove a host name or a protection. It needs a confirmation only beside a sign of an accident. */
export const exposureFindings: Check = (running, planned, facts) => {
  const [before, after] = [routesIn(running.objects), routesIn(planned.objects)];
  const { strayKeys = [], routeVariables = [] } = planned.files ?? {};
  const earlier = releaseWithInputs(running.releases)?.inputs;
  const forgotten = forgottenFiles(running, facts);
  const signFor = (service: string | undefined): string | undefined => {
    const [unset] = routeVariables.filter(
      (each) => each.service === service && (each.isEmpty || earlier?.variables.includes(each.name)),
    );
    const ofVariable = unset && `The variable ${unset.name} has no value: set it`;
    return strayKeys[0] === undefined ? (ofVariable ?? forgotten) : `Correct or remove ${strayKeys[0]}`;
  };
  const served = new Set(hostsIn(after));
  const hosts = hostsIn(before).flatMap((host) => {
    const sign = served.has(host) ? undefined : signFor(before.find((each) => each.host === host)?.service);
    return sign ? finding('lost-host', host, `the host name ${host} would no longer be served`, sign) : [];
  });
  const protections = lostProtections(before, after).map(({ place, protection, service }) => {
    const [sign, message] = [signFor(service), `${place} would be served without its ${protection}`];
    const remedy = planned.returnsTo
      ? 'deploy the earlier code with the present routes instead'
      : 'add it to x-berth-host or the labels again';
    return finding(sign ? 'lost-protection' : 'removed-protection', place, message, sign ?? `To keep it, ${remedy}`);
  });
  const opened = openedPorts(portsIn(running.objects), portsIn(planned.objects));
  const [numbers, ports] = [
    distinct(opened.map(({ number }) => number)).join(),
    opened.map(({ text }) => text).join(', '),
  ];
  const present = facts.checkout?.inputs.recorded;
  // A new port in the main file alone is an ordinary change, also for a stack whose inputs are unknown.
  if (opened.length === 0 || !present || !(earlier || present.hasStoredSettings || hasOverride(present)))
    return [...hosts, ...protections];
  const message = `these ports would open, also through a firewall on the machine: ${ports}`;
  // With a mistyped name, the files for development would become a second stack beside production.
  const isNew =
    !earlier && containersIn(running.objects).length === 0 && !present.isChosen && !present.hasStoredSettings;
  const ofNew = `There is no stack ${facts.stack} yet, and it would use ${present.files.join(', ')}. Choose the files with -c`;
  const [code, remedy] = isNew ? (['development-files', ofNew] as const) : (['opened-port', forgotten] as const);
  return [...hosts, ...protections, ...(remedy ? [finding(code, numbers, message, remedy)] : [])];
};

const databaseTargets = [1433, 1521, 3306, 5432, 5984, 6379, 8086, 8123, 9042, 9200, 11211, 26257, 27017];
const databaseImage =
  /^(?:postgres(?:ql)?|postgis|pgvector|timescaledb|mysql|mariadb|mongo(?:db)?|redis|valkey|memcached|elasticsearch|opensearch|clickhouse-server|couchdb|cassandra|influxdb)$/;

export const databasePorts: Check = (running, planned, facts) => {
  const publicIn = (objects: readonly ApiObject[]): readonly Port[] => {
    const databases = containersIn(objects).flatMap(({ image = '', name }) =>
      databaseImage.test(imageBaseName(image)) ? name : [],
    );
    return portsIn(objects).filter(
      ({ address, service = '', target }) =>
        !address.startsWith('127.') && (databaseTargets.includes(Number(target)) || databases.includes(service)),
    );
  };
  return openedPorts(publicIn(running.objects), publicIn(planned.objects)).map(({ number, service, target, text }) =>
    finding(
      'database-port',
      number,
      `${text} makes a database public, also through a firewall on the machine`,
      `The other services reach it without \`ports\`. From your computer, use "${stackCommandLine('port-forward', facts)} ${service} ${target}"`,
    ),
  );
};
