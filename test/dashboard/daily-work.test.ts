import { expect, test } from 'vitest';
import { expectAccessible, simulatedDashboard } from './support/simulated-dashboard.ts';

const dashboard = simulatedDashboard();

test('the navigation offers a view only to users whose role allows it', async () => {
  const admin = await dashboard().open('#/applications');
  await admin.page.getByRole('link', { name: /^worker/ }).waitFor();
  await admin.page.getByRole('link', { name: 'Fleet' }).waitFor();
  await expectAccessible(admin.page, 'applications');
  const { page } = await dashboard().open('#/applications', { as: 'edit', width: 360, colorScheme: 'dark' });
  await page.getByRole('link', { name: /^worker/ }).waitFor();
  await expect.poll(() => page.getByRole('link', { name: 'Fleet' }).count()).toBe(0);
  await expectAccessible(page, 'applications-narrow');
});
