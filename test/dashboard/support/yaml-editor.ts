import type { Page } from 'playwright-core';
import { expect } from 'vitest';

/** Replaces the whole text of the editor. */
export async function setYaml(page: Page, text: string): Promise<void> {
  await page.getByRole('textbox', { name: 'YAML' }).focus();
  await page.keyboard.press('ControlOrMeta+a');
  await page.keyboard.insertText(text);
}

/** The whole text. The editor renders only the visible lines, so it is copied as a user would. */
export async function readYaml(page: Page): Promise<string> {
  await page.context().grantPermissions(['clipboard-read']);
  await page.getByRole('textbox', { name: 'YAML' }).focus();
  await page.keyboard.press('ControlOrMeta+a');
  await page.keyboard.press('ControlOrMeta+c');
  return await page.evaluate<string>('navigator.clipboard.readText()');
}

export async function replaceInYaml(page: Page, old: string, replacement: string): Promise<void> {
  const text = await readYaml(page);
  expect(text).toContain(old);
  await setYaml(page, text.replace(old, replacement));
}

/** Reviews the text and applies it without waiting for the plan. */
export async function reviewAndApply(page: Page): Promise<void> {
  await page.getByRole('button', { name: 'Review' }).click();
  await page.getByRole('button', { name: 'Apply', exact: true }).click();
  await page.getByRole('dialog', { name: 'Applied', exact: true }).waitFor();
}
