// npm runs this at every `npm install` in a clone, where it has nothing to do. When npm packs a clone, it
// builds the package: that is how `npm install git+…` gets one. Written in plain JavaScript for Node 20, like
// tools/setup.mjs.
if (process.env.npm_package_resolved !== undefined) await import('./pack-clone.mjs')
