/** Uses the buttons in the rows of the board's issues. */
import type { Locator, Page } from 'playwright-core';

/** The time for a later run, with its tester and its landing. */
export const LATER_RUN = { timeout: 120_000 };

export function rowOf(page: Page, name: string): Locator {
  return page.getByRole('row').filter({ has: page.getByRole('rowheader', { name, exact: true }) });
}

/** Opens the dialog of a button such as `Revert #12`, and returns its text once it says what will happen. */
export async function openAction(page: Page, name: string): Promise<string> {
  await page.getByRole('button', { name, exact: true }).click(LATER_RUN);
  await page.getByRole('dialog').getByText('The new task').waitFor();
  return page.getByRole('dialog').innerText();
}

/** Confirms the open dialog with a double click, and waits until it has closed. */
export async function confirmAction(page: Page, text?: string): Promise<void> {
  const dialog = page.getByRole('dialog');
  if (text !== undefined) await dialog.getByRole('textbox').fill(text);
  await dialog.locator('[type=submit]').dblclick();
  await dialog.waitFor({ state: 'detached', ...LATER_RUN });
}
