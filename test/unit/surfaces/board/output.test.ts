import { expect, test } from 'vitest';
import type { AttemptTranscript } from '#runs/inspect/transcript.ts';
import { transcriptPage } from '#surfaces/board/output.ts';

test('a transcript is paged like the output in the log, without prompts and tool results', () => {
  const printed = Array.from({ length: 600 }, (_, at) => `line ${at}\n`).join('');
  const first: AttemptTranscript['entries'] = [
    { at: 1, type: 'prompt', text: 'Fix it.' },
    { at: 2, type: 'tool-call', id: 'c', name: 'Bash', input: { command: 'npm test' } },
    { at: 3, type: 'tool-result', id: 'c', text: 'failed', isError: true },
  ];
  const attempts = [first, [{ at: 4, type: 'output', text: printed }]].map(
    (entries) => ({ entries }) as AttemptTranscript,
  );
  const latest = transcriptPage({ attempts });
  expect([latest.hasOlder, latest.lines.length, latest.lines[0]]).toEqual([
    true,
    500,
    { n: 101, kind: 'text', text: 'line 100' },
  ]);
  const older = transcriptPage({ attempts }, 101);
  expect([older.hasOlder, older.lines[0], older.lines.at(-1)?.text]).toEqual([
    false,
    { n: 0, kind: 'tool', text: 'Bash: npm test' },
    'line 99',
  ]);
});
