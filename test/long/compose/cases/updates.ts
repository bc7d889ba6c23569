// Builds, updates that succeed or fail, and the order of their steps.
import { comesTrue, fetching, untilTrue } from '../application.ts';
import { type ComparisonCase, comparisonCase, differs } from '../comparison.ts';
import { toolImage } from '../tool-image.ts';

/** A built image, a rebuild, and a build that fails. */
const build = comparisonCase({
  name: 'build',
  expected: {
    build_argument: 'built',
    page: 'one',
    post_start_runs: '1',
    untouched_by_unchanged_build: 'yes',
    page_after_rebuild: 'two',
    failed_build_fails_up: 'yes',
    page_after_failed_build: 'two',
  },
  async life(app) {
    // Both sides build at the same time, and the label keeps each from taking layers of the other.
    const dockerfile = `FROM ${toolImage} AS app
LABEL side=${app.name}
ARG WORD
COPY page /www/index.html
RUN echo $WORD >/word
CMD ["httpd", "-f", "-p", "80", "-h", "/www"]
`;
    app.write('Dockerfile', dockerfile);
    app.write('page', 'one');
    app.write('.dockerignore', '*\n!page\n');
    app.compose(`
services:
  web:
    build: {context: ., target: app, args: {WORD: built}}
    restart: always
    stop_grace_period: 1s
    ports: ["$PORT:80"]
    volumes: ["./out:/out"]
    post_start: [{command: [sh, -c, 'echo >>/out/starts']}]`);
    await app.start();
    app.see('page', await app.servedPage());
    app.see('build_argument', await app.run('web', 'cat /word'));
    app.see('post_start_runs', app.lines('starts').length);
    await app.ensure('web', 'touch /mark');
    await app.start();
    app.see('untouched_by_unchanged_build', await app.succeeds('web', 'test -e /mark'));
    app.write('page', 'two');
    await app.start();
    app.see('page_after_rebuild', await app.servedPage());
    // The build fails before it has a new layer to leave behind.
    app.write('Dockerfile', dockerfile.replace('ARG WORD', 'COPY absent /'));
    app.write('page', 'three');
    app.see('failed_build_fails_up', !(await app.up()));
    app.see('page_after_failed_build', await app.page());
  },
});

/** One thing changes at a time, and the other services should not notice. */
const update = comparisonCase({
  name: 'update',
  expected: {
    starts_after_unchanged_file: 'web 0, proxy 0, site 0',
    starts_after_env_file_change: 'web 1, proxy 0, site 0',
    new_environment: '2',
    anonymous_volume_kept: 'yes',
    file_outside_volumes_kept: 'no',
    published_port_after_update: 'yes',
    address_resolved_before_update_works: 'yes',
    starts_after_config_and_bound_file_change: differs(
      'versioned-files',
      'web 0, proxy 0, site 0',
      'web 0, proxy 1, site 1',
    ),
    new_config: 'two',
    failed_pull_fails_up: 'yes',
    serving_after_failed_pull: 'yes',
  },
  async life(app) {
    const starts = async (): Promise<string> => {
      const counts: string[] = [];
      for (const service of ['web', 'proxy', 'site']) {
        await app.ensure(service, fetching('127.0.0.1'));
        counts.push(`${service} ${app.lines(service).length}`);
        app.write(`out/${service}`);
      }
      return counts.join(', ');
    };
    app.write('web.env', 'V=1');
    for (const file of ['site.conf', 'bound.conf']) app.write(file, 'one');
    app.compose(`
x-out: &out {<<: *tiny, command: [sh, -c, 'echo >>/out/$$N; exec httpd -f -p 80 -h /www']}
services:
  web: {<<: *out, environment: {N: web}, env_file: web.env, volumes: ["./out:/out", "/anonymous"], ports: ["$PORT:80"]}
  proxy: {<<: *out, environment: {N: proxy}, volumes: ["./out:/out", "./bound.conf:/bound.conf:ro"], depends_on: [web]}
  site: {<<: *out, environment: {N: site}, volumes: ["./out:/out"], configs: [site]}
configs: {site: {file: ./site.conf}}`);
    await app.start();
    await starts();
    await app.ensure('web', 'touch /anonymous/x /etc/x');
    const address = /\(([\d.]+)\)/.exec(await app.ensure('proxy', 'ping -c1 -W1 web'))?.[1] ?? '';
    await app.start();
    app.see('starts_after_unchanged_file', await starts());
    app.write('web.env', 'V=2');
    await app.start();
    app.see('starts_after_env_file_change', await starts());
    app.see('new_environment', await app.run('web', 'echo $V'));
    app.see('anonymous_volume_kept', await app.succeeds('web', 'test -e /anonymous/x'));
    app.see('file_outside_volumes_kept', await app.succeeds('web', 'test -e /etc/x'));
    app.see('published_port_after_update', (await app.servedPage()) !== undefined);
    app.see('address_resolved_before_update_works', await app.reaches('proxy', address));
    for (const file of ['site.conf', 'bound.conf']) app.write(file, 'two');
    await app.start();
    app.see('starts_after_config_and_bound_file_change', await starts());
    app.see('new_config', await app.run('site', 'cat /site'));
    app.edit('web: {<<: *out,', 'web: {<<: *out, image: "127.0.0.1:$PORT2/absent:1",');
    app.see('failed_pull_fails_up', !(await app.up({ timeoutSeconds: 20 })));
    app.see('serving_after_failed_pull', (await app.page()) !== undefined);
  },
});

/** A database, a migration and an application: the order of their starts and stops. */
const order = comparisonCase({
  name: 'order',
  expected: {
    first_start: 'db migrate app',
    unchanged_file: 'migrate',
    application_update: differs('one-off-services', 'app-stop migrate app', 'migrate app-stop app'),
    database_update: differs('one-off-services', 'app-stop db-stop db migrate app', 'db-stop db migrate app-stop app'),
    failed_migration_fails_up: 'yes',
    application_after_failed_migration: differs('one-off-services', '(failed)', 'version 2'),
    down: 'app-stop db-stop',
  },
  async life(app) {
    const events = (): string => {
      const text = app.lines('log').join(' ');
      app.write('out/log');
      return text;
    };
    const eventsOfUp = async (variables: Readonly<Record<string, string>>): Promise<string> => {
      Object.assign(app.variables, variables);
      await app.start();
      await app.ensure('app', 'pidof sleep');
      return events();
    };
    app.compose(`
x-out: &out {<<: *tiny, volumes: ["./out:/out"], stop_grace_period: 8s}
services:
  db:
    <<: *out
    environment: {V: $DB}
    command: [sh, -c, 'trap "echo db-stop >>/out/log; rm /tmp/up; exit" TERM; sleep 2; echo db >>/out/log; touch /tmp/up; sleep 9999 & wait']
    healthcheck: {test: [CMD, test, -e, /tmp/up], interval: 1s, timeout: 5s, retries: 30}
  migrate:
    <<: *out
    restart: "no"
    environment: {V: $V}
    command: [sh, -c, 'echo migrate >>/out/log; test $$V != broken']
    depends_on: {db: {condition: service_healthy}}
  app:
    <<: *out
    environment: {V: $V}
    command: [sh, -c, 'trap "sleep 1; echo app-stop >>/out/log; exit" TERM; echo app >>/out/log; sleep 9999 & wait']
    depends_on: {db: {condition: service_healthy, restart: true}, migrate: {condition: service_completed_successfully}}`);
    app.see('first_start', await eventsOfUp({ DB: '1', V: '1' }));
    app.see('unchanged_file', await eventsOfUp({}));
    app.see('application_update', await eventsOfUp({ V: '2' }));
    app.see('database_update', await eventsOfUp({ DB: '2' }));
    app.variables['V'] = 'broken';
    app.see('failed_migration_fails_up', !(await app.up({ timeoutSeconds: 25 })));
    app.see('application_after_failed_migration', await app.run('app', 'echo version $V'));
    await eventsOfUp({ V: '2' });
    await app.down();
    app.see('down', events());
  },
});

/** A volume and a service get other names, a profile is added, and services are scaled. */
const reshape = comparisonCase({
  name: 'reshape',
  expected: {
    service_of_other_profile_runs: 'no',
    service_of_chosen_profile_runs: 'yes',
    data_after_volume_key_renamed: 'yes',
    data_after_service_renamed: 'yes',
    old_service_removed: 'yes',
    replicas_after_scaling: '2',
    scaling_with_anonymous_volume: differs('anonymous-volume', 'yes', 'no'),
  },
  async life(app) {
    app.compose(`
services:
  db: {<<: *tiny, volumes: ["data:/data"]}
  old: {<<: *tiny, volumes: ["files:/files"]}
  web: {<<: *web}
  cache: {<<: *tiny, volumes: [/anonymous]}
  debug: {<<: *tiny, profiles: [debug]}
volumes: {data: {}, files: {}}`);
    await app.start();
    app.see('service_of_other_profile_runs', await app.succeeds('debug', 'true'));
    await app.ensure('db', 'touch /data/x');
    await app.ensure('old', 'touch /files/x');
    app.edit('"data:/data"', '"rows:/data"');
    app.edit('data: {}', `rows: {name: ${app.name}_data}`);
    app.edit('  old:', '  new:');
    await app.start({ profile: 'debug' });
    app.see('service_of_chosen_profile_runs', await app.succeeds('debug', 'true'));
    app.see('data_after_volume_key_renamed', await app.succeeds('db', 'test -e /data/x'));
    app.see('data_after_service_renamed', await app.succeeds('new', 'test -e /files/x'));
    app.see('old_service_removed', await comesTrue(async () => (await app.containers('old')).length === 0));
    await app.scale('web=2');
    await untilTrue(async () => (await app.containers('web')).length > 1);
    app.see('replicas_after_scaling', (await app.containers('web')).length);
    app.see('scaling_with_anonymous_volume', await app.scale('cache=2'));
  },
});

export const updateCases: readonly ComparisonCase[] = [build, update, order, reshape];
