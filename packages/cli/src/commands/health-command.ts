import type { Command } from 'commander';
import { oneOf, seconds } from './flag-values.ts';
import type { ObjectCommands } from './object-commands.ts';

interface ReportFlags {
  readonly namespace?: string;
  readonly about?: string;
  readonly state: 'healthy' | 'warning' | 'critical';
  readonly message?: string;
  readonly action?: string;
  readonly ttl: number;
  readonly warnWhenExpired?: boolean;
}

const states = { healthy: 'Healthy', warning: 'Warning', critical: 'Critical' } as const;

/** `berth health report`. */
export function healthCommand(health: Command, { terminal, withClient }: ObjectCommands): void {
  health.description('add the results of your own checks to "berth status"');
  health
    .command('report <name>')
    .description('create or renew a health report')
    .requiredOption('--state <state>', 'healthy, warning or critical', oneOf(['healthy', 'warning', 'critical']))
    .option('--about <kind/name>', 'the object that was checked, e.g. deployment/web, node/n1, zone/eu-1 or cluster')
    .option(
      '-n, --namespace <name>',
      'namespace of the object; reports on nodes, zones and the cluster use kube-system',
    )
    .option('--message <text>', 'what the check found')
    .option('--action <text>', 'what an operator should do')
    .option('--ttl <time>', 'how long the report is valid (default 5m)', seconds, 300)
    .option('--warn-when-expired', 'report a problem if the report is not renewed in time')
    .action(async (name: string, flags: ReportFlags) =>
      withClient(async (client) => {
        const { reportSubject, sendHealthReport } = await import('./health-report.ts');
        const { namespace, subject } = await reportSubject(client, flags.about, flags.namespace);
        const { action, message, state, ttl, warnWhenExpired } = flags;
        await sendHealthReport(client, namespace, name, {
          subject,
          state: states[state],
          ttlSeconds: ttl,
          whenExpired: warnWhenExpired === true ? 'Warn' : 'Remove',
          ...(message === undefined ? {} : { message }),
          ...(action === undefined ? {} : { action }),
        });
        terminal.line(`healthreport/${name} in namespace ${namespace} is valid for ${ttl} s`);
        return 0;
      }),
    );
}
