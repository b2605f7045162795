// PocketBase, with a collection of seats and the routes that bookings.mjs calls. It knows nothing of Kontiki.
package main

import (
	"fmt"
	"log"
	"os"
	"path/filepath"
	"strconv"

	"github.com/pocketbase/pocketbase"
	"github.com/pocketbase/pocketbase/apis"
	"github.com/pocketbase/pocketbase/core"
	"github.com/spf13/cobra"
)

// The build sets this to 1, 2 or 3.
var release string

func main() {
	app := pocketbase.New()
	// PocketBase's own program has these flags, and the manual's command passes them.
	for _, name := range []string{"hooksDir", "migrationsDir", "automigrate"} {
		app.RootCmd.PersistentFlags().String(name, "", "unused")
	}
	app.RootCmd.AddCommand(&cobra.Command{Use: "seed", Run: func(_ *cobra.Command, args []string) {
		count, _ := strconv.Atoi(args[0])
		check(migrate(app))
		for i := range count {
			check(book(app, fmt.Sprint("old", i)))
		}
	}})
	app.OnServe().BindFunc(func(serve *core.ServeEvent) error {
		check(migrate(app))
		serve.Router.PUT("/seats/{seat}", func(e *core.RequestEvent) error {
			if err := book(app, e.Request.PathValue("seat")); err != nil {
				return err
			}
			return e.NoContent(200)
		})
		serve.Router.GET("/seats", func(e *core.RequestEvent) error {
			records, err := app.FindAllRecords("seats")
			if err != nil {
				return err
			}
			return e.JSON(200, records)
		})
		serve.Router.GET("/files/{path...}", apis.Static(os.DirFS(filepath.Join(app.DataDir(), "storage")), false))
		return serve.Next()
	})
	check(app.Start())
}

func migrate(app core.App) error {
	seats, err := app.FindCollectionByNameOrId("seats")
	if err != nil {
		seats = core.NewBaseCollection("seats")
		seats.Fields.Add(&core.TextField{Name: "id", PrimaryKey: true, Required: true, System: true, Pattern: "^[a-z0-9]+$"})
	}
	switch release {
	case "2":
		seats.Fields.Add(&core.NumberField{Name: "price"})
	case "3":
		check(app.Delete(seats))
		log.Fatal("the migration has failed")
	}
	return app.Save(seats)
}

func book(app core.App, seat string) error {
	if _, err := app.FindRecordById("seats", seat); err == nil {
		return nil
	}
	seats, err := app.FindCollectionByNameOrId("seats")
	if err != nil {
		return err
	}
	record := core.NewRecord(seats)
	record.Id = seat
	return app.Save(record)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
