// Bundles src/ into the given directory. The setup runs it as a child process, so that it can repeat the build with
// reinstalled packages.
import { writeBundles } from '../bundle.js';

await writeBundles(process.argv[2]);
