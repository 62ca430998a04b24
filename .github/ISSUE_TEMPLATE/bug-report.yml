name: Bug report
description: Something does not work as documented, or not as it does with Apache ZooKeeper or Kafka.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: Do not report a vulnerability here. SECURITY.md says how to report it privately.
  - type: textarea
    id: problem
    attributes:
      label: What happened, and what did you expect?
      description: Give the commands or the code that reproduce it.
    validations:
      required: true
  - type: textarea
    id: doctor
    attributes:
      label: Output of `vivarium doctor`
      description: >-
        In a clone, run `bin/vivarium doctor`. For another cluster, add `--bootstrap-server HOST:PORT`. The output names hosts, topics
        and groups; remove what is private.
      render: text
    validations:
      required: true
  - type: input
    id: versions
    attributes:
      label: Versions
      description: The commit or `vivarium --version`, Node, the operating system, and the client library.
    validations:
      required: true
  - type: textarea
    id: logs
    attributes:
      label: Logs
      description: The lines around the problem, without secrets. `npm start` writes its logs to `data/logs`.
      render: text
