// Stand-ins for what the Compose files of Mastodon, Chatwoot, Plausible, Authentik and n8n rely on.
import { networkInterfaces } from 'node:os';
import { comesTrue, evaluating, untilTrue, whether } from '../application.ts';
import { type ComparisonCase, comparisonCase, differs } from '../comparison.ts';
import { echoProgram } from './networks.ts';

/** An address of this machine other than loopback. */
function machineAddress(): string {
  const all = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  return all.find(({ family, internal }) => family === 'IPv4' && !internal)?.address ?? '';
}

/** Mastodon keeps its database on an internal network, and publishes its ports on loopback for a proxy on the host. */
const mastodon = comparisonCase({
  name: 'mastodon',
  expected: {
    internal_database_reachable: 'yes',
    internal_database_reaches_web: 'yes',
    internal_database_reaches_other_network: 'no',
    web_reaches_other_network: 'yes',
    name_on_other_network_resolves: 'no',
    peer_of_loopback_request_is_private: 'yes',
    loopback_port_open_at_other_address: 'no',
    check_that_lists_processes: 'yes',
    loopback_port_after_update: 'yes',
  },
  async life(app) {
    app.variables['V'] = '1';
    app.write('echo.js', echoProgram);
    app.compose(`
services:
  db: {<<: *web, networks: [inside]}
  web:
    <<: *tiny
    command: node /echo.js
    environment: [V]
    volumes: ["./echo.js:/echo.js:ro"]
    networks: [outside, inside]
    ports: ["127.0.0.1:$PORT:80"]
    healthcheck: {test: [CMD-SHELL, "ps | grep '[n]ode /echo' && touch /tmp/found"], interval: 1s}
  relay: {<<: *web, networks: [outside], dns: [127.0.0.1]}
networks: {outside: , inside: {internal: true}}`);
    await app.start();
    const peer = (await app.servedPage()) ?? '';
    app.see('peer_of_loopback_request_is_private', /^(?:10|172\.(?:1[6-9]|2\d|3[01])|192\.168)\./.test(peer));
    app.see('loopback_port_open_at_other_address', (await app.page('PORT', machineAddress())) !== undefined);
    app.see('internal_database_reachable', await comesTrue(() => app.reaches('web', 'db')));
    app.see('web_reaches_other_network', await comesTrue(() => app.reaches('web', 'relay')));
    app.see('internal_database_reaches_web', await app.reaches('db', 'web'));
    app.see(
      'internal_database_reaches_other_network',
      await app.reaches('db', await app.ensure('relay', 'hostname -i')),
    );
    await app.probe('relay', { name_on_other_network_resolves: whether('ping -c1 -W1 db | grep ^PING') });
    app.see('check_that_lists_processes', await comesTrue(() => app.succeeds('web', 'test -e /tmp/found')));
    app.variables['V'] = '2';
    await app.start();
    app.see('loopback_port_after_update', (await app.servedPage()) !== undefined);
  },
});

/** Chatwoot's services merge one that exits at once, and start a script by a path relative to the image's directory. */
const chatwoot = comparisonCase({
  name: 'chatwoot',
  expected: {
    runs_of_base_service: '1',
    relative_entrypoint: 'serve --port 3000',
    entrypoint_drops_command_of_image: 'none',
    empty_variable_overrides_env_file: 'empty',
    base_service_runs_at_unchanged_up: differs('restart-policy', 'yes', 'no'),
    one_off_service_runs_at_unchanged_up: differs('one-off-services', 'yes', 'no'),
    base_service_runs_at_restart: 'yes',
  },
  async life(app) {
    app.write(
      'start.sh',
      '#!/bin/sh\necho "$@" | grep . >/tmp/arguments || echo none >/tmp/arguments\nexec sleep 9999\n',
      0o755,
    );
    await app.image(
      'RAILS',
      'WORKDIR /app\nCOPY start.sh docker/\nCMD ["sh", "-c", "echo >>/storage/$NAME; read line || true"]',
    );
    app.write('.env', 'PASSWORD=secret\n');
    app.compose(`
services:
  base: &base {image: $RAILS, env_file: .env, stop_grace_period: 1s, environment: [NAME=base], volumes: ["storage:/storage"]}
  prepare: {<<: *base, restart: "no", environment: [NAME=prepare]}
  rails: {<<: *base, restart: always, entrypoint: docker/start.sh, command: [serve, --port, "3000"], environment: [PASSWORD=]}
  sidekiq: {<<: *base, restart: always, entrypoint: docker/start.sh}
volumes: {storage: }`);
    const runs = (service: string) => comesTrue(() => app.succeeds('rails', `rm /storage/${service}`), 10_000);
    await app.start();
    for (const service of ['rails', 'sidekiq']) await app.ensure(service, 'pidof sleep');
    await app.probe('rails', {
      relative_entrypoint: 'cat /tmp/arguments',
      empty_variable_overrides_env_file: 'env | grep -qx PASSWORD= && echo empty',
    });
    await app.probe('sidekiq', { entrypoint_drops_command_of_image: 'cat /tmp/arguments' });
    await app.ensure('rails', 'test -s /storage/base && test -s /storage/prepare');
    await app.probe('rails', { runs_of_base_service: 'wc -l </storage/base; rm /storage/*' });
    await app.start();
    app.see('base_service_runs_at_unchanged_up', await runs('base'));
    app.see('one_off_service_runs_at_unchanged_up', await runs('prepare'));
    await app.restart();
    app.see('base_service_runs_at_restart', await runs('base'));
  },
});

/** Plausible passes optional variables through, and configures ClickHouse for a network without IPv6. */
const plausible = comparisonCase({
  name: 'plausible',
  expected: {
    passed_variable: 'given',
    unset_variable_is_absent: 'yes',
    unset_variable_with_default_of_image: 'unset',
    localhost_in_hosts_file: '127.0.0.1 ::1',
    global_ipv6_address: 'no',
    ipv6_query_for_service: 'ENODATA',
    query_over_tcp: 'yes',
    file_added_to_directory_of_image: 'added.xml index.html',
    waits_through_start_period: 'ready',
  },
  async life(app) {
    await app.image('DEFAULTS', 'ENV HTTP_PORT_OF_CASE=8000');
    app.variables['MAILER_OF_CASE'] = 'given';
    app.write('added.xml');
    app.compose(`
services:
  events_db:
    <<: *tiny
    command: sh -c "sleep 6; echo ready >/out/state; exec httpd -f -p 80 -h /www"
    volumes: ["./added.xml:/www/added.xml:ro", "./out:/out"]
    healthcheck: {test: [CMD-SHELL, "wget -qO- http://127.0.0.1/ || exit 1"], interval: 1s, retries: 1, start_period: 1m}
  plausible:
    <<: *tiny
    image: $DEFAULTS
    command: sh -c "cp /out/state /tmp/state; exec sleep 9999"
    volumes: ["./out:/out"]
    environment: [MAILER_OF_CASE, SMTP_OF_CASE, HTTP_PORT_OF_CASE]
    depends_on: {events_db: {condition: service_healthy}}`);
    await app.start();
    await app.ensure('plausible', 'pidof sleep');
    // The length, and a query for the address of events_db.
    const query = '001b616201000001000000000000096576656e74735f64620000010001';
    await app.probe('plausible', {
      passed_variable: 'echo $MAILER_OF_CASE',
      unset_variable_is_absent: whether('! grep SMTP_OF_CASE /proc/1/environ'),
      unset_variable_with_default_of_image: 'grep -ao "HTTP_PORT_OF_CASE=[0-9]*" /proc/1/environ || echo unset',
      localhost_in_hosts_file: 'awk \'$2 == "localhost" { print $1 }\' /etc/hosts',
      global_ipv6_address: whether('ip -6 address | grep global'),
      ipv6_query_for_service: evaluating('dns.promises.resolve6("events_db")'),
      query_over_tcp: evaluating(
        `{ const socket = net.connect(53, "127.0.0.11"); socket.write("${query}", "hex"); const [answer] = await events.once(socket, "data"); return answer[9] > 0 ? "yes" : "no"; }`,
      ),
      waits_through_start_period: 'cat /tmp/state',
    });
    await app.probe('events_db', { file_added_to_directory_of_image: 'ls /www' });
  },
});

/** Authentik requires variables, passes options to its images' entry points, and runs its worker as root. */
const authentik = comparisonCase({
  name: 'authentik',
  expected: {
    missing_required_variable_fails_up: 'yes',
    options_reach_entrypoint: '--save 60 1',
    user_of_image: '1000',
    root_overrides_user_of_image: '0:0',
    check_runs_as_user_of_image: '1000 name',
    default_in_published_port: 'hello',
    dependent_of_unhealthy_service_starts: 'no',
    unhealthy_dependency_fails_up: 'yes',
  },
  async life(app) {
    await app.image(
      'SERVER',
      'USER 1000\nENTRYPOINT ["sh", "-c", "echo $* >/tmp/arguments; exec httpd -f -p 80 -h /www", "sh"]',
    );
    app.compose(`
x-server: &server {<<: *tiny, image: $SERVER, environment: {DB__NAME: "\${NAME_OF_CASE:?a name is required}"}}
services:
  server:
    <<: *server
    command: --save 60 1
    ports: ["\${PORT_OF_CASE:-$PORT}:80"]
    healthcheck: {test: [CMD-SHELL, "echo $$(id -u) $\${DB__NAME} >/tmp/check"], interval: 1s}
  worker: {<<: *server, user: root, volumes: ["data:/data"], depends_on: {server: {condition: service_healthy}}}
volumes: {data: {driver: local}}`);
    app.see('missing_required_variable_fails_up', !(await app.up()));
    app.variables['NAME_OF_CASE'] = 'name';
    await app.start();
    app.see('default_in_published_port', await app.servedPage());
    await app.probe('server', {
      options_reach_entrypoint: 'cat /tmp/arguments',
      user_of_image: 'id -u',
      check_runs_as_user_of_image: 'cat /tmp/check',
    });
    await app.probe('worker', { root_overrides_user_of_image: 'echo $(id -u):$(id -g)' });
    app.edit(
      'services:\n',
      `services:
  sick: {<<: *tiny, healthcheck: {test: [CMD, "false"], interval: 1s, retries: 1}}
  waiting: {<<: *tiny, depends_on: {sick: {condition: service_healthy}}}\n`,
    );
    app.see('unhealthy_dependency_fails_up', !(await app.up({ timeoutSeconds: 15 })));
    app.see('dependent_of_unhealthy_service_starts', await app.succeeds('waiting', 'true'));
  },
});

/** n8n's services share a volume in their user's home, and its database has a volume inside a `VOLUME` of the image. */
const n8n = comparisonCase({
  name: 'n8n',
  expected: {
    shared_volume_belongs_to_user: '1000:1000 700',
    both_services_write: 'main worker',
    mounted_script_is_executable: 'initialized',
    nested_volume_after_update: 'yes',
    outer_volume_after_update: 'yes',
    replicas_in_answer: '2',
    replicas_have_own_image_volumes: 'yes',
    image_volume_of_replicas_after_update: differs('replica-volumes', 'yes', 'no'),
  },
  async life(app) {
    await app.image('POSTGRES', 'VOLUME /database');
    app.variables['V'] = '1';
    app.write('init.sh', '#!/bin/sh\necho initialized\n', 0o755);
    app.compose(`
x-shared: &shared {<<: *tiny, user: app, volumes: ["home:/owned"]}
services:
  postgres: {<<: *tiny, image: $POSTGRES, environment: [V], volumes: ["rows:/database/data", "./init.sh:/init.d/init.sh"]}
  main: {<<: *shared}
  worker: {<<: *shared}
  runner: {<<: *tiny, image: $POSTGRES, environment: [V], deploy: {replicas: 2}}
volumes: {home: , rows: }`);
    await app.start();
    for (const service of ['main', 'worker']) await app.run(service, `touch /owned/${service}`);
    await app.probe('main', {
      shared_volume_belongs_to_user: "stat -c '%u:%g %a' /owned",
      both_services_write: 'ls /owned',
      replicas_in_answer: evaluating('(await dns.promises.resolve4("runner")).length'),
    });
    await app.probe('postgres', { mounted_script_is_executable: '/init.d/init.sh' });
    await app.ensure('postgres', 'touch /database/x /database/data/x');
    await app.ensure('runner', 'touch /database/x');
    const marked = async () => (await app.runInAll('runner', 'ls /database')).filter((files) => files === 'x').length;
    app.see('replicas_have_own_image_volumes', (await marked()) === 1);
    app.variables['V'] = '2';
    await app.start();
    await untilTrue(async () => (await app.runInAll('runner', 'echo $V')).join() === '2,2');
    app.see('image_volume_of_replicas_after_update', (await marked()) === 1);
    await app.probe('postgres', {
      nested_volume_after_update: whether('test -e /database/data/x'),
      outer_volume_after_update: whether('test -e /database/x'),
    });
  },
});

export const webCases: readonly ComparisonCase[] = [mastodon, chatwoot, plausible, authentik, n8n];
