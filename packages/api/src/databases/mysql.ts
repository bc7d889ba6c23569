import type { DatabaseKind } from './database-kind.ts';

export const mysql: DatabaseKind = {
  name: 'mysql',
  title: 'MySQL or MariaDB',
  role: 'primary',
  images: /^(?:mysql|mariadb|percona[\w-]*)$/,
  ports: [3306],
  directories: ['/var/lib/mysql', '/bitnami/mysql', '/bitnami/mariadb', '/config/databases'],
  markers: ['ibdata1', 'mysql.ibd', 'aria_log_control'],
  programs: ['mysqld', 'mysqld-debug', 'mariadbd'],
  launchers: ['mysqld_safe', 'mariadbd-safe'],
  locksFiles: true,
  evidence: 'working directory',
};
