// Stand-ins for what the Compose files of Supabase, Sentry, mailcow and Dify rely on.
import { comesTrue, evaluating, fetching, untilTrue, whether } from '../application.ts';
import { type ComparisonCase, comparisonCase, differs } from '../comparison.ts';
import { toolImage } from '../tool-image.ts';
import { echoProgram, ownSubnet } from './networks.ts';

/** Supabase names its containers, checks their health by service name, and runs Node.js and Erlang servers. */
const supabase = comparisonCase({
  name: 'supabase',
  expected: {
    container_name_with_dot: 'yes',
    hostname_variable_overridden: '::',
    listening_on_ipv6_wildcard: 'yes',
    check_by_own_name_passes: 'yes',
    hostname_resolves_to_own_address: 'yes',
    full_hostname_is_short: 'yes',
    booleans_and_numbers_in_environment: "true 16.8 52428800 ''",
    substitution_in_entrypoint_string: 'key=value',
    file_mounted_in_nested_new_directory: 'sql',
  },
  async life(app) {
    app.write('template', 'key=$KEY');
    app.write('roles.sql', 'sql');
    app.compose(String.raw`
services:
  studio:
    <<: *tiny
    container_name: studio-dev.${app.name}
    command: [node, -e, 'http.createServer((_, response) => response.end()).listen(80, process.env.HOSTNAME)']
    environment: {HOSTNAME: "::", FLAG: true, RATIO: 16.8, BYTES: 52428800, NODES: "''"}
    healthcheck: {test: [CMD, wget, -q, --spider, "http://studio/"], interval: 1s, retries: 30}
    security_opt: ["label=disable"]
  kong:
    <<: *tiny
    environment: {KEY: value}
    volumes: ["./template:/template:ro,z", "./roles.sql:/init.d/migrations/roles.sql:Z"]
    entrypoint: sh -c 'eval "echo \"$$(cat ~/template)\"" >/tmp/config && exec sleep 9999'
    depends_on: {studio: {condition: service_healthy}}`);
    app.see('check_by_own_name_passes', await app.up());
    await app.ensure('kong', 'pidof sleep');
    await app.probe('studio', {
      hostname_variable_overridden: "xargs -0n1 </proc/1/environ | sed -n 's/^HOSTNAME=//p'",
      booleans_and_numbers_in_environment: 'echo $FLAG $RATIO $BYTES $NODES',
    });
    await app.probe('kong', {
      container_name_with_dot: whether(fetching(`studio-dev.${app.name}`)),
      listening_on_ipv6_wildcard: whether(fetching('studio')),
      hostname_resolves_to_own_address: whether('ip address show eth0 | grep "inet $(hostname -i)/"'),
      full_hostname_is_short: whether('test $(hostname -f) = $(hostname)'),
      substitution_in_entrypoint_string: 'cat /tmp/config',
      file_mounted_in_nested_new_directory: 'cat /init.d/migrations/roles.sql',
    });
  },
});

/** Sentry builds one image for many services and another from it, and has a service that fails without a licence. */
const sentry = comparisonCase({
  name: 'sentry',
  expected: {
    build_argument_from_environment: 'base',
    services_share_built_image: 'base',
    image_built_from_other_service: 'base cron',
    quoted_command_is_one_argument: '1',
    empty_hostname_and_platform: 'yes',
    full_hostname: 'mail.example.test mail.example.test',
    port_from_one_variable: 'hello',
    script_with_bind_mount_runs_again: 'yes',
    up_with_failing_script: differs('restart-policy', 'yes', 'no'),
  },
  async life(app) {
    Object.assign(app.variables, { WORD: 'base', EMPTY: '', BIND: `127.0.0.1:${app.variables['PORT']}` });
    app.write('sentry/Dockerfile', `FROM ${toolImage}\nARG WORD\nRUN echo $WORD >/word\n`);
    app.write(
      'cron/Dockerfile',
      'ARG BASE\nFROM $BASE\nRUN echo cron >>/word\nENTRYPOINT ["sh", "-c", "echo $# >/count; exec sleep 9999", "sh"]\n',
    );
    app.compose(`
x-sentry: &sentry {<<: *web, image: $APP-local, platform: $EMPTY, build: {context: ./sentry, args: [WORD]}}
services:
  web: {<<: *sentry, hostname: $EMPTY, ports: ["$BIND:80/tcp"]}
  smtp: {<<: *tiny, hostname: mail.example.test}
  geoip: {<<: *bare, command: [sh, -c, 'echo >>/out/geoip'], volumes: ["./out:/out"]}`);
    await app.start();
    await untilTrue(() => app.lines('geoip').length === 1);
    app.edit(
      'services:\n',
      `services:
  worker: {<<: *tiny, image: $APP-local, pull_policy: never}
  cleanup: {<<: *tiny, image: $APP-cleanup, build: {context: ./cron, args: {BASE: $APP-local}}, command: '"0 0 * * * clean up"'}\n`,
    );
    await app.start();
    await app.probe('web', {
      build_argument_from_environment: 'cat /word',
      empty_hostname_and_platform: whether('hostname -i'),
    });
    await app.probe('worker', { services_share_built_image: 'cat /word' });
    await app.ensure('cleanup', 'pidof sleep');
    await app.probe('cleanup', {
      image_built_from_other_service: 'cat /word',
      quoted_command_is_one_argument: 'cat /count',
    });
    await app.probe('smtp', { full_hostname: 'hostname; hostname -f' });
    app.see('port_from_one_variable', await app.servedPage());
    app.see('script_with_bind_mount_runs_again', await comesTrue(() => app.lines('geoip').length === 2, 10_000));
    app.edit('echo >>/out/geoip', 'exit 1');
    app.see('up_with_failing_script', await app.up({ timeoutSeconds: 15 }));
  },
});

/** mailcow shares sockets through volumes, has its own name server, and trusts the addresses of its subnet. */
const mailcow = comparisonCase({
  name: 'mailcow',
  expected: {
    socket_in_shared_volume: 'yes',
    service_names_despite_own_name_server: 'yes',
    ping_by_alias: 'yes',
    static_address_reachable: 'yes',
    own_static_address_reachable: 'yes',
    static_address_after_update: 'yes',
    source_is_static_address: differs('pod-addresses', 'yes', 'no'),
    project_name_variable: 'APP',
    process_limit: '65535',
    port_with_empty_address: 'yes',
    log_with_terminal: 'yes',
    host_network_reaches_loopback_port: 'yes',
  },
  async life(app) {
    await using _subnet = await ownSubnet(app);
    const { NET, PORT } = app.variables;
    Object.assign(app.variables, { V: '1', EMPTY: '' });
    app.write(
      'echo.js',
      `${echoProgram}\nrequire('fs').rmSync('/run/db/socket', {force: true});\nrequire('net').createServer().listen('/run/db/socket');`,
    );
    app.compose(`
services:
  unbound:
    <<: *tiny
    command: [node, /echo.js]
    environment: [V]
    volumes: ["./echo.js:/echo.js:ro,Z", "sockets:/var/run/db/"]
    ports: ["$EMPTY:$PORT:80"]
    networks: {mail: {ipv4_address: $NET.254, aliases: [resolver]}}
  postfix:
    <<: *tiny
    command: sh -c "echo started && exec httpd -f -p 80 -h /www"
    tty: true
    dns: [$NET.254]
    environment: [PROJECT=$COMPOSE_PROJECT_NAME]
    ulimits: {nproc: 65535}
    volumes: ["sockets:/var/run/db/"]
    networks: {mail: {ipv4_address: $NET.253}}
  netfilter: {<<: *tiny, network_mode: host}
networks: {mail: {driver: bridge, ipam: {driver: default, config: [{subnet: $NET.0/24}]}}}
volumes: {sockets: }`);
    await app.start();
    app.see('port_with_empty_address', (await app.servedPage()) !== undefined);
    await app.probe('postfix', {
      socket_in_shared_volume: evaluating(
        'events.once(net.connect("/var/run/db/socket"), "connect").then(() => "yes")',
      ),
      service_names_despite_own_name_server: whether(`ping -c1 -W3 unbound | grep ^PING | grep -v 127.0.0.7`),
      ping_by_alias: whether('ping -c1 -W3 resolver | grep "bytes from" | grep -v 127.0.0.7'),
      static_address_reachable: whether(fetching(`${NET}.254`)),
      own_static_address_reachable: whether(fetching(`${NET}.253`)),
      source_is_static_address: whether(`${fetching('unbound')} | grep -x ${NET}.253`),
      project_name_variable: 'echo $PROJECT',
      process_limit: "awk '/processes/ { print $3 }' /proc/1/limits",
    });
    app.see('log_with_terminal', (await app.logs('postfix')).includes('started'));
    await app.probe('netfilter', { host_network_reaches_loopback_port: whether(fetching(`127.0.0.1:${PORT}`)) });
    app.variables['V'] = '2';
    await app.start();
    app.see('static_address_after_update', await comesTrue(() => app.reaches('postfix', `${NET}.254`)));
  },
});

/** Dify confines its sandbox to an internal network behind a proxy, and selects its database with an empty profile. */
const dify = comparisonCase({
  name: 'dify',
  expected: {
    service_with_empty_profile_runs: 'yes',
    folded_command_with_quotes: '-c a=1 2|-c b=3|',
    sandbox_reaches_proxy: 'yes',
    port_of_internal_service_published: 'no',
  },
  async life(app) {
    app.compose(`
services:
  db:
    <<: *tiny
    profiles: ["", postgresql]
    entrypoint: [sh, -c, 'printf "%s %s|" "$$@" >/tmp/arguments; exec sleep 9999', sh]
    command: >
      -c 'a=1 2'
         -c 'b=3'
  sandbox: {<<: *web, networks: [confined], ports: ["$PORT2:80"]}
  proxy: {<<: *web, networks: [confined, default], ports: ["$PORT:80"]}
networks: {confined: {driver: bridge, internal: true}}`);
    await app.start();
    app.see('service_with_empty_profile_runs', await comesTrue(() => app.succeeds('db', 'pidof sleep'), 10_000));
    app.see('folded_command_with_quotes', await app.run('db', 'cat /tmp/arguments'));
    await app.servedPage();
    app.see('sandbox_reaches_proxy', await comesTrue(() => app.reaches('sandbox', 'proxy')));
    app.see('port_of_internal_service_published', (await app.page('PORT2')) !== undefined);
  },
});

export const platformCases: readonly ComparisonCase[] = [supabase, sentry, mailcow, dify];
