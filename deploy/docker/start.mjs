// Starts one server of the image. docs/guides/containers.md lists the roles and their variables.
import '@vivarium/cli/container'
