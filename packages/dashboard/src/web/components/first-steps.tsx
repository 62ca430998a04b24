/** Explains why a page shows the monitor's topics, and how to get others. */
export function OnlyOwnTopics() {
  return (
    <div class="tools">
      <p class="soft">
        So far, this cluster has only its own topics: the monitor writes the servers' logs, metrics and alerts
        to them. <TryExample name="microservices" />
      </p>
    </div>
  )
}

export function TryExample({ name }: { name: string }) {
  return (
    <>
      To see an application at work, run this in a clone: <code>npm run example -- {name}</code>
    </>
  )
}
