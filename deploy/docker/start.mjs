// Starts one server of the image. docs/containers.md lists the roles and their variables.
import '@vivarium/cli/container'
