import { describe, expect, test } from 'vitest';
import { MemoryCheckpoint, MemoryHistory } from '../../../../support/executors/execution.ts';
import { ownFolder } from '../../../../support/shell/playground.ts';
import { CODEX, GEMINI, OPENCODE } from './recorded.ts';
import { setUpClient } from './setup.ts';

const ANSWER = { type: 'text', text: 'The roses are pruned.' };

describe.each([
  {
    ...CODEX,
    entries: [
      { type: 'tool-call', id: 'item_1', name: 'shell', input: { command: 'ls roses' } },
      { type: 'tool-result', id: 'item_1', text: 'red\n', isError: false },
      ANSWER,
    ],
    continuesWith: / fork 01a2a2ed\S+ -$/,
    canMove: true,
  },
  {
    ...GEMINI,
    entries: [
      { type: 'text', text: 'I look first.' },
      { type: 'tool-call', id: 'w', name: 'write_file', input: { file_path: 'roses', content: 'x' } },
      { type: 'tool-result', id: 'w', text: 'written', isError: false },
      ANSWER,
    ],
    continuesWith: / --resume=\S+$/,
    canMove: false,
  },
  {
    ...OPENCODE,
    entries: [
      { type: 'tool-call', id: 'w', name: 'write', input: { filePath: 'roses', content: 'x' } },
      { type: 'tool-result', id: 'w', text: 'written', isError: false },
      ANSWER,
    ],
    continuesWith: / --session=ses_\S+ --fork$/,
    canMove: false,
  },
])('the executor "$client.name"', ({ canMove, client, continuesWith, entries, unknownSession, work }) => {
  const followUp = (previous: MemoryHistory) => {
    return { prompt: 'water them', checkpoint: new MemoryCheckpoint(), history: new MemoryHistory(previous) };
  };

  test('records its work, and continues its session in a follow-up where it can', async () => {
    const setup = setUpClient(client, [work, work, work]);
    const history = new MemoryHistory();
    await setup.execute({ history });
    expect(history.work).toEqual(entries);
    await setup.execute(followUp(history));
    await setup.execute({ ...followUp(history), cwd: ownFolder() });
    const [, here, elsewhere] = setup.calls();
    expect(here?.args.join(' ')).toMatch(continuesWith);
    expect(here?.stdin).toMatch(/You look after roses\..*this is a new one.*^task: .*"prompt":"water them"/ms);
    expect(continuesWith.test(elsewhere?.args.join(' ') ?? '')).toBe(canMove);
  });

  test('starts a new session for a follow-up if the client has lost the old one', async () => {
    const setup = setUpClient(client, [work, unknownSession, work]);
    const history = new MemoryHistory();
    await setup.execute({ history });
    expect(await setup.execute(followUp(history))).toMatchObject({ outcome: 'completed' });
    expect(setup.progress()).toContain('the session of the previous task no longer exists');
    expect(setup.calls()[2]?.args.join(' ')).not.toMatch(continuesWith);
  });
});
