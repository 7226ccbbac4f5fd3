import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { fails, says, use, wants } from '../../../../support/anthropic-api/script.ts';
import { agentWith } from '../../../../support/executors/execution.ts';
import { openInbox } from '../../../../support/executors/inbox.ts';
import { type Garden, openGarden } from './garden.ts';

const agent = agentWith('tools: Bash, Write');

/** Runs until the file `go` exists. */
const waits = () => use('Bash', { command: 'touch started; until [ -e go ]; do sleep 0.02; done; touch finished' });

const has = ({ folder }: Garden, name: string): boolean => existsSync(join(folder, name));
const started = (garden: Garden) => expect.poll(() => has(garden, 'started'), { timeout: 30_000 }).toBe(true);
const sent = ({ api }: Garden, request: number): string => JSON.stringify(api.requests[request]?.body.messages);

test('a message during a tool call is in the next request, and a resumed conversation has it once', async () => {
  const { inbox, received, tell } = openInbox();
  const garden = await openGarden([wants(waits()), fails(401, 'authentication_error'), says('DONE')]);
  const running = garden.work({ agent, inbox });
  await started(garden);
  tell('only the red ones');
  garden.write('go', '');
  await running;
  expect(has(garden, 'finished')).toBe(true);
  expect(sent(garden, 1)).toMatch(/tool_result.*user-message: .*only the red ones/);
  expect(received).toEqual(['only the red ones']);

  await garden.work({ agent, inbox, attempt: 2, notes: inbox.notes() });
  expect(sent(garden, 2).split('only the red ones')).toHaveLength(2);
});

test('a message during the final answer is left for the next call, which continues the conversation', async () => {
  const { inbox, received, tell } = openInbox();
  const answer = () => {
    tell('water them, too');
    return says('Pruned.\nDONE');
  };
  const garden = await openGarden([answer, says('Watered.\nDONE')]);
  await garden.work({ inbox });
  expect(received).toEqual([]);
  await garden.work({ inbox, followUp: inbox.take() ?? '' });
  expect(sent(garden, 1)).toMatch(/Pruned.*water them, too/);
});

test('an interrupt aborts the running tool and skips the others, and later tools run again', async () => {
  const { inbox, received, tell } = openInbox();
  const write = (file_path: string) => use('Write', { file_path, content: '' });
  const garden = await openGarden([wants(waits(), write('wrong')), wants(write('right')), says('DONE')]);
  const running = garden.work({ agent, inbox });
  await started(garden);
  tell('STOP, wrong file', { interrupt: true });
  expect(await running).toMatchObject({ outcome: 'completed', usage: { turns: 3 } });
  expect(['finished', 'wrong', 'right'].filter((name) => has(garden, name))).toEqual(['right']);
  expect(sent(garden, 1)).toMatch(/interrupted by the user.*not run.*STOP, wrong file/);
  expect(received).toEqual(['STOP, wrong file']);
});

test('a message is not acknowledged while no saved conversation has it', async () => {
  const { inbox, received, tell } = openInbox();
  const garden = await openGarden([fails(401, 'authentication_error')]);
  tell('only the red ones');
  await garden.work({ inbox });
  expect(sent(garden, 0)).toContain('only the red ones');
  expect(received).toEqual([]);
});
