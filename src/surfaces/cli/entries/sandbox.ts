/** The launcher of a confined command. It is a separate bundle, so no other process loads the sandbox runtime. */
import { messageOf } from '#base/errors/errors.ts';
import { LAUNCH_FAILED, LAUNCH_VARIABLE, type Launch } from '#work/sandbox/launch.ts';
import { runLaunch } from '#work/sandbox/launcher.ts';

const stop = new AbortController();
for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP']) process.on(signal, () => stop.abort());

void launchCommand();

async function launchCommand(): Promise<void> {
  try {
    const launch = JSON.parse(process.env[LAUNCH_VARIABLE] ?? '') as Launch;
    delete process.env[LAUNCH_VARIABLE];
    process.exit(await runLaunch(launch, stop.signal));
  } catch (error) {
    process.stderr.write(`cannot set up the sandbox: ${messageOf(error)}\n`);
    process.exit(LAUNCH_FAILED);
  }
}
