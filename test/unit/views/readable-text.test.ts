import { expect, test } from 'vitest';
import { summarizeEvidence } from '#views/evidence-summary.ts';
import { commandText, evidenceLines } from '#views/evidence-text.ts';
import { describeTask } from '#views/history.ts';
import { TASK } from '../../support/domain/ended-task.ts';

test.each([
  { why: 'a script', command: "if a; then\n\techo 'b'\nfi\n", text: "if a; then ↵ echo 'b' ↵ fi" },
  { why: 'a hidden character', command: 'a\nb\rc', text: String.raw`$'a\nb\rc'` },
  { why: 'a script with the sign for a line break', command: 'a ↵ b\nc', text: String.raw`$'a ↵ b\nc'` },
])('a command on one line: $why', ({ command, text }) => {
  expect(commandText(command)).toBe(text);
});

test.each([true, false])('a denial is in the summary unless the work was merged without it: merged %s', (merged) => {
  const task = { ...TASK, merged, deniedCommands: ['a\nb'] };
  expect(summarizeEvidence([task]).notes).toHaveLength(merged ? 0 : 1);
  expect(evidenceLines(task)[0]).toMatchObject({ label: 'denied', text: 'a ↵ b' });
});

test.each([
  { output: 'DONE\nCOMMIT: Add it', summary: '' },
  { output: 'Added it.\r\n\r\n**DONE**\r\n', summary: 'Added it.' },
  { output: 'Added it. DONE', summary: 'Added it.' },
  { output: '**DONE:** `a` is added', summary: '`a` is added' },
  { output: 'Added the state DONE', summary: 'Added the state DONE' },
  { output: 'DONE', isPrompt: false, summary: 'DONE' },
])('the summary of the output $output is $summary', ({ isPrompt = true, output, summary }) => {
  expect(describeTask({ ...TASK, isPrompt, output }).summary).toBe(summary);
});
