import type { Command } from 'commander';
import { oneOf } from './flag-values.ts';
import type { NotificationFlags } from './notifications.ts';
import type { ObjectCommands } from './object-commands.ts';

/** `berth notifications set|show|test|remove`. */
export function notificationsCommand(notifications: Command, { terminal, withClient }: ObjectCommands): void {
  const code = () => import('./notifications.ts');
  notifications.description('send the problems of "berth status" to a URL');
  notifications
    .command('set [url]')
    .description('replace the settings and send a test message; "-" reads the URL from standard input')
    .option('--url-file <file>', 'file that contains the URL, which hides it from the process list')
    .option('--format <format>', 'alertmanager, slack or text (default text)', oneOf(['alertmanager', 'slack', 'text']))
    .option('--heartbeat <url>', 'URL to call every minute while the cluster has a quorum')
    .option('--heartbeat-file <file>', 'file that contains the heartbeat URL')
    .action((url: string | undefined, flags: NotificationFlags) =>
      withClient(async (client) => (await code()).setNotifications(client, terminal, url, flags)),
    );
  notifications
    .command('show')
    .description('show the settings, without the URLs')
    .action(() => withClient(async (client) => (await code()).showNotifications(client, terminal)));
  notifications
    .command('test')
    .description('let a server send a test message and call the heartbeat URL')
    .action(() => withClient(async (client) => (await code()).testNotifications(client, terminal)));
  notifications
    .command('remove')
    .description('stop the notifications and the heartbeat')
    .action(() => withClient(async (client) => (await code()).removeNotifications(client, terminal)));
}
